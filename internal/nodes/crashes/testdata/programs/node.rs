//! Stops after a failed write in the way that the first argument names, below as many frames as the second says.
use std::{collections::HashMap, error::Error, fs, io, sync::Mutex, thread};

static LOG: Mutex<Vec<u64>> = Mutex::new(Vec::new());

#[derive(Debug)]
#[allow(dead_code)]
struct Storage { source: io::Error, entries: Vec<usize> }

fn write() -> io::Result<()> { fs::write("/dev/full", "entry") }

struct Flushed;

impl Drop for Flushed {
    fn drop(&mut self) { write().unwrap() }
}

fn abort_at_panic() {
    std::panic::set_hook(Box::new(|info| {
        eprintln!("{info}\n{}", std::backtrace::Backtrace::capture());
        std::process::abort()
    }));
}

fn overflow(n: u64) -> u64 { if n == u64::MAX { 0 } else { overflow(n + 1) + 1 } }

fn stop(way: &str, depth: usize) -> Result<(), Box<dyn Error>> {
    let entries: Vec<usize> = (0..depth).collect();
    match way {
        "bug-none" => drop(HashMap::<u64, String>::new().remove(&12).unwrap()),
        "bug-index" => println!("{}", entries[depth]),
        "bug-assert" => assert_eq!(entries.len(), 0, "the log is {entries:#?}"),
        "bug-panic" => panic!("a second vote in this term"),
        "bug-stack" => println!("{}", overflow(0)),
        "bug-poisons" => {
            let _ = thread::spawn(|| LOG.lock().unwrap()[12]).join();
            drop(LOG.lock().unwrap());
        }
        "unclear-second-thread" => {
            let _ = thread::spawn(|| write().unwrap()).join();
            println!("{}", entries[depth]);
        }
        "stop-unwrap" => write().unwrap(),
        "stop-expect" => write().expect("the entry is durable"),
        "stop-returned" => write()?,
        "stop-pretty" => panic!("{:#?}", Storage { source: write().unwrap_err(), entries }),
        "stop-error-last" => panic!("entries {:?}: {}", vec![1_000_000; 20 * depth], write().unwrap_err()),
        "stop-poisons" => {
            let _ = thread::spawn(|| { let _log = LOG.lock(); write().unwrap() }).join();
            drop(LOG.lock().unwrap());
        }
        "bug-borrow" => { let cell = std::cell::RefCell::new(0); let _first = cell.borrow(); *cell.borrow_mut() = 1; }
        "bug-unreachable" => unreachable!(),
        "bug-hook" => { abort_at_panic(); println!("{}", entries[depth]) }
        "bug-joined" => thread::spawn(move || drop(entries[depth])).join().unwrap(),
        "stop-hook" => { abort_at_panic(); write().unwrap() }
        "stop-joined" => thread::spawn(|| write().unwrap()).join().unwrap(),
        "stop-joined-with-words" => thread::spawn(|| write().unwrap()).join().expect("the writer has died"),
        "stop-closed-channel" => {
            let (sender, receiver) = std::sync::mpsc::channel();
            let _ = thread::spawn(move || sender.send(write().unwrap())).join();
            receiver.recv().unwrap()
        }
        "stop-in-destructor" => { let _log = Flushed; write().unwrap() }
        "stop-after-connection" => {
            let _ = thread::spawn(|| Err::<(), _>(io::Error::from(io::ErrorKind::BrokenPipe)).unwrap()).join();
            write()?
        }
        _ => unimplemented!(),
    }
    Ok(())
}

fn below(frames: usize, way: &str, depth: usize) -> Result<(), Box<dyn Error>> {
    if frames == 0 { stop(way, depth) } else { below(frames - 1, way, depth) }
}

fn main() -> Result<(), Box<dyn Error>> {
    let arguments: Vec<String> = std::env::args().collect();
    let depth = arguments[2].parse()?;
    below(depth, &arguments[1], depth)
}
