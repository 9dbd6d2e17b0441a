import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/** Tasks that race in a pool of threads, and print their order with the time. */
public class Race {
  public static void main(String[] arguments) throws Exception {
    var pool = Executors.newScheduledThreadPool(4);
    for (int i = 0; i < 12; i++) {
      int task = i;
      Runnable print = () -> System.out.println("answer " + task + " " + System.nanoTime() + " " + Math.random());
      pool.schedule(print, i % 3, TimeUnit.MINUTES);
    }
    pool.shutdown();
    pool.awaitTermination(1, TimeUnit.HOURS);
  }
}
