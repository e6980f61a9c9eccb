//! Accounts under the real allocator.

use std::collections::HashMap;
use std::hint::black_box;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Waker};

use wheelhouse_allocator::Metered;
use wheelhouse_heap::{Account, Charged, halt_beyond};

#[global_allocator]
static ALLOCATOR: Metered = Metered;

const MIB: u64 = 1 << 20;

fn assert_near(account: &Account, bytes: u64) {
    assert!(account.bytes().abs_diff(bytes) < bytes / 10, "{} bytes are charged, not {bytes}", account.bytes());
}

#[test]
fn memory_counts_until_it_is_freed_by_whichever_thread() {
    for size in [16, 100, 4096, 50_000] {
        let (account, other) = (Account::default(), Account::default());
        let count = 20 * MIB as usize / size;
        let mut blocks = Vec::with_capacity(count);
        account.charge(|| blocks.extend((0..count).map(|_| vec![1_u8; size])));
        // Blocks of 100 bytes take 112.
        assert_near(&account, (count * size.next_multiple_of(16)) as u64);
        let freeing = other.clone();
        std::thread::spawn(move || freeing.charge(|| drop(blocks))).join().unwrap();
        assert_eq!((account.bytes(), other.bytes()), (0, 0));
    }
}

#[test]
fn data_and_alignment_survive_growing_and_shrinking_in_and_out_of_an_account() {
    #[derive(Clone, Copy, PartialEq, Debug)]
    #[repr(align(64))]
    struct Wide(u8);

    fn churn<T: Copy + PartialEq + std::fmt::Debug>(item: impl Fn(u8) -> T) {
        let account = Account::default();
        let mut items = Vec::new();
        for step in 0..20_000_usize {
            let length = step.wrapping_mul(2_654_435_761) % [5, 40, 600, 20_000][step % 4] + 1;
            let kept = items.len().min(length);
            let mut resize = || {
                items.truncate(length);
                items.shrink_to_fit();
                items.reserve_exact(length - kept);
            };
            if step % 3 == 0 {
                resize()
            } else {
                account.charge(resize)
            }
            items.extend((kept..length.min(kept + 50)).map(|index| item(index as u8)));
            assert!(items.as_ptr().is_aligned());
            assert!(items.iter().enumerate().all(|(index, found)| *found == item(index as u8)), "at step {step}");
        }
        drop(items);
        assert_eq!(account.bytes(), 0);
    }

    churn(|byte| byte);
    churn(u64::from);
    churn(u128::from);
    churn(Wide);
}

#[test]
fn zeroed_blocks_and_hash_tables_are_charged() {
    let account = Account::default();
    let zeroes = account.charge(|| vec![0_u8; 8 * MIB as usize]);
    assert!(zeroes.iter().all(|byte| *byte == 0));
    assert_eq!(account.bytes(), 8 * MIB);
    drop(zeroes);
    let table: HashMap<u64, u64> = account.charge(|| (0..100_000).map(|key| (key, key)).collect());
    assert_near(&account, 17 << 17);
    drop(table);
    assert_eq!(account.bytes(), 0);
}

#[test]
fn a_refused_allocation_charges_nothing_and_keeps_the_block() {
    let account = Account::default();
    let mut block = account.charge(|| vec![7_u8; MIB as usize]);
    assert!(account.charge(|| block.try_reserve_exact(isize::MAX as usize / 2).is_err()));
    assert_eq!((account.bytes(), block[0]), (MIB, 7));
}

#[test]
fn the_outer_account_returns_after_a_poll_and_after_a_panic() {
    let (outer, inner) = (Account::default(), Account::default());
    let block = || black_box(vec![1_u8; MIB as usize]);
    let _kept = outer.charge(|| {
        let mut future = Charged::new(Some(inner.clone()), Box::pin(async { block() }));
        let polled = std::pin::Pin::new(&mut future).poll(&mut Context::from_waker(Waker::noop()));
        assert!(std::panic::catch_unwind(|| inner.charge(|| std::panic::resume_unwind(Box::new(())))).is_err());
        (polled, block(), block())
    });
    assert_near(&outer, 2 * MIB);
    assert_near(&inner, MIB);
    assert!(Account::current().is_none());
}

#[test]
fn only_a_computation_that_keeps_more_than_its_room_is_halted() {
    let (account, halted) = (Account::default(), Arc::new(AtomicBool::new(false)));
    let block = || black_box(vec![1_u8; 1024]);
    account.charge(|| halt_beyond(MIB, halted.clone(), || (0..100_000).for_each(|_| drop(block()))));
    drop(account.charge(|| black_box(vec![1_u8; 8 * MIB as usize])));
    assert!(!halted.load(Ordering::Relaxed));

    let (charged, flag) = (account.clone(), halted.clone());
    let runaway = std::thread::spawn(move || charged.charge(|| halt_beyond(8 * MIB, flag, || (0..100_000).map(|_| block()).collect::<Vec<_>>())));
    while !halted.load(Ordering::Relaxed) {
        assert!(!runaway.is_finished());
        std::thread::yield_now();
    }
    assert_near(&account, 8 * MIB);
}
