import java.io.*;
import java.nio.file.*;
import java.util.*;
import java.util.concurrent.*;
import java.util.logging.*;

/** Stops after a failed write in the way that the first argument names, below as many frames as the second says. */
public class Node {
    static final Logger LOG = Logger.getLogger("raft");
    static Map<Long, String> entries = new HashMap<>();
    static int depth;

    interface Step { void run() throws Exception; }

    static void write() throws IOException {
        try (var log = new FileOutputStream("/dev/full")) { log.write(1); }
    }

    static void apply() { entries.get(12L).length(); }

    static void below(int frames, Step step) throws Exception {
        if (frames == 0) step.run(); else below(frames - 1, step);
    }

    static void inWorker(Step step) throws Exception {
        Thread worker = new Thread(() -> {
            try { below(depth, step); }
            catch (RuntimeException e) { throw e; }
            catch (Exception e) { throw new IllegalStateException("the worker has ended", e); }
        }, "worker");
        worker.start();
        worker.join();
    }

    static void logged(String message, Step step) {
        try { below(depth, step); } catch (Exception e) { LOG.log(Level.SEVERE, message, e); }
    }

    static class Halt extends RuntimeException {
        Halt(String message) { super(message); }
    }

    static void connect() throws IOException { throw new java.net.ConnectException("Connection refused"); }

    static void warned(Step step) {
        try { below(depth, step); } catch (Exception e) { LOG.log(Level.WARNING, "the request has failed", e); }
    }

    static void inJSON(String message, Step step) {
        try { below(depth, step); } catch (Exception e) {
            var stack = new StringWriter();
            e.printStackTrace(new PrintWriter(stack));
            String text = stack.toString().replace("\"", "\\\"").replace("\n", "\\n").replace("\t", "\\t");
            System.err.println("{\"level\":\"ERROR\",\"message\":\"" + message + "\",\"stack_trace\":\"" + text + "\"}");
        }
    }

    static void wrapped(int layers, Step step) {
        try {
            if (layers == 0) step.run(); else wrapped(layers - 1, step);
        } catch (Exception e) { throw new RuntimeException("stage " + layers + " has ended", e); }
    }

    static void shutDown() { for (int i = 0; i < depth; i++) System.err.println("INFO closed service " + i); }

    static int recurse(int n) { return recurse(n + 1) + 1; }

    public static void main(String[] arguments) throws Exception {
        depth = Integer.parseInt(arguments[1]);
        switch (arguments[0]) {
        case "bug-null" -> inWorker(Node::apply);
        case "bug-state" -> inWorker(() -> { throw new IllegalStateException("applied index 7 is ahead of the log"); });
        case "bug-assert" -> inWorker(() -> { assert entries.size() == 1 : "one entry"; });
        case "bug-cast" -> inWorker(() -> { Object term = "1"; System.out.println((Long) term); });
        case "bug-future" -> below(depth, () -> CompletableFuture.runAsync(Node::apply).get());
        case "bug-chain" -> inWorker(() -> wrapped(depth / 2, Node::apply));
        case "bug-called-storage" -> inWorker(() -> {
            try { apply(); } catch (RuntimeException e) { throw new IOException("cannot write the log", e); }
        });
        case "bug-suppresses-error" -> inWorker(() -> { try (Closeable log = Node::write) { apply(); } });
        case "bug-logger" -> logged("cannot write the log", Node::apply);
        case "bug-json" -> inJSON("cannot write the log", Node::apply);
        case "bug-then-shutdown" -> { inWorker(Node::apply); shutDown(); }
        case "bug-overflow" -> inWorker(() -> recurse(0));
        case "bug-fatal-error" -> below(depth, () -> {
            var field = sun.misc.Unsafe.class.getDeclaredField("theUnsafe");
            field.setAccessible(true);
            ((sun.misc.Unsafe) field.get(null)).putAddress(0, 0);
        });
        case "unclear-suppresses-bug" -> inWorker(() -> { try (Closeable log = Node::apply) { write(); } });
        case "stop-main" -> below(depth, Node::write);
        case "stop-main-chain" -> below(depth, () -> wrapped(depth / 2, Node::write));
        case "stop-worker" -> inWorker(Node::write);
        case "stop-own-words" -> below(depth, () -> wrapped(1, () -> { throw new SyncFailedException("sync failed"); }));
        case "stop-suppresses-error" -> inWorker(() -> { try (Closeable log = Node::write) { write(); } });
        case "stop-logger" -> logged("the node stops", Node::write);
        case "stop-json" -> inJSON("the node stops", () -> wrapped(1, Node::write));
        case "stop-then-shutdown" -> { logged("the node stops", Node::write); shutDown(); }
        case "stop-silent" -> shutDown();
        case "stop-printed" -> { try { write(); } catch (IOException e) { e.printStackTrace(); } }
        case "stop-only-message" -> { try { write(); } catch (IOException e) { System.err.println(e.getMessage()); } }
        case "stop-after-peers" -> { warned(Node::connect); warned(Node::connect); logged("giving up", Node::write); }
        case "stop-silent-after-peers" -> { warned(Node::connect); System.err.println("stopping"); }
        case "stop-after-bad-request" -> { warned(() -> Long.parseLong("x")); logged("giving up", Node::write); }
        case "stop-interrupts-workers" -> {
            logged("giving up", Node::write);
            logged("the timer has ended", () -> { Thread.currentThread().interrupt(); Thread.sleep(1); });
        }
        case "stop-rejects-tasks" -> {
            logged("giving up", Node::write);
            var pool = Executors.newSingleThreadExecutor();
            pool.shutdown();
            inWorker(() -> pool.submit(() -> {}));
        }
        case "stop-own-class" -> inWorker(() -> { try { write(); } catch (IOException e) { throw new Halt("log:\n" + e); } });
        case "stop-future" -> below(depth, () -> Executors.newSingleThreadExecutor(task -> {
            var thread = new Thread(task);
            thread.setDaemon(true);
            return thread;
        }).submit(() -> { write(); return 0; }).get());
        case "bug-only-exception" -> { try { apply(); } catch (RuntimeException e) { System.err.println(e); } }
        case "bug-own-class" -> inWorker(() -> { throw new Halt("this node has\nvoted again"); });
        case "bug-empty-optional" -> inWorker(() -> Optional.empty().get());
        case "bug-before-peers" -> { inWorker(Node::apply); warned(Node::connect); }
        case "bug-after-logged-error" -> { warned(Node::write); inWorker(Node::apply); }
        case "unclear-before-closing-error" -> { logged("cannot apply", Node::apply); logged("cannot close", Node::write); }
        default -> throw new IllegalArgumentException(arguments[0]);
        }
        System.exit(1);
    }
}
