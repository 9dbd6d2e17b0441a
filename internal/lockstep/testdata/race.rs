//! Threads that race for a channel, and print their order with the time.
use std::collections::HashSet;
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, SystemTime};

fn main() {
    let (sender, receiver) = mpsc::sync_channel(0);
    for name in (0..4).collect::<HashSet<u32>>() {
        let sender = sender.clone();
        thread::spawn(move || {
            for _ in 0..3 {
                thread::sleep(Duration::from_secs(60));
                sender.send(name).unwrap();
            }
        });
    }
    drop(sender);
    for name in receiver {
        println!("answer {name} {:?}", SystemTime::now());
    }
}
