//! The allocator behind [`wheelhouse_heap`]: jemalloc, with a header before each charged block. This is the workspace's only unsafe code.
//!
//! ```text
//! plain block     | data …                   starts at a multiple of 16
//! charged block   | account | data …         so its data starts 8 bytes further
//! ```
//!
//! jemalloc aligns every block of 16 bytes or more to 16, as C demands. One bit of the address therefore says whether a block has a header, and
//! freeing needs no table. Data that must itself be aligned to 16 or more always has a header, which may be empty.

mod sampling;

use std::alloc::{GlobalAlloc, Layout};

use tikv_jemallocator::Jemalloc;
use wheelhouse_heap::Account;

use crate::sampling::MIN_SAMPLED;

type Header = Option<Account>;

const HEADER: usize = size_of::<Header>();

const _: () = assert!(2 * HEADER == MIN_SAMPLED, "only 64-bit targets are supported");

/// The global allocator of a program whose [accounts](Account) count.
pub struct Metered;

// SAFETY: every block comes from jemalloc, and returns to it with the address and the layout that it was allocated with. `has_header` tells the two
// kinds of block apart, and `outer` keeps the data's size and alignment.
unsafe impl GlobalAlloc for Metered {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: the caller's layout is not empty, and the outer one is larger.
        allocate(layout, header_for(layout), |layout| unsafe { Jemalloc.alloc(layout) })
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: as in `alloc`.
        allocate(layout, header_for(layout), |layout| unsafe { Jemalloc.alloc_zeroed(layout) })
    }

    unsafe fn dealloc(&self, data: *mut u8, layout: Layout) {
        // SAFETY: the caller gives up a block that `allocate` returned for this layout.
        unsafe { if has_header(data, layout) { free_with_header(data, layout) } else { Jemalloc.dealloc(data, layout) } }
    }

    unsafe fn realloc(&self, data: *mut u8, old: Layout, size: usize) -> *mut u8 {
        // SAFETY: the caller guarantees that the new size makes a valid layout.
        let new = unsafe { Layout::from_size_align_unchecked(size, old.align()) };
        match (has_header(data, old), header_for(new)) {
            // SAFETY: a plain block is jemalloc's own.
            (false, None) => unsafe { Jemalloc.realloc(data, old, size) },
            // SAFETY: the caller's guarantees pass on.
            (_, header) => unsafe { reallocate_with_header(data, old, new, header) },
        }
    }
}

/// `None` for a plain block.
#[inline]
fn header_for(layout: Layout) -> Option<Header> {
    let account = if sampling::takes(layout.size()) { Account::current() } else { None };
    (account.is_some() || layout.align() > HEADER).then_some(account)
}

#[inline]
fn has_header(data: *mut u8, layout: Layout) -> bool {
    layout.align() > HEADER || (data.addr() & HEADER != 0 && layout.size() >= MIN_SAMPLED)
}

/// From the start of a block with a header to its data.
fn offset(layout: Layout) -> usize {
    layout.align().max(HEADER)
}

/// The whole block with a header. `None` if it is too large.
fn outer(layout: Layout) -> Option<Layout> {
    Layout::from_size_align(layout.size() + offset(layout), layout.align().max(MIN_SAMPLED)).ok()
}

/// `get` returns a block of the layout that it is given, or null.
#[inline]
fn allocate(layout: Layout, header: Option<Header>, get: impl FnOnce(Layout) -> *mut u8) -> *mut u8 {
    match header {
        None => get(layout),
        Some(header) => allocate_with_header(layout, header, get),
    }
}

#[inline(never)]
fn allocate_with_header(layout: Layout, header: Header, get: impl FnOnce(Layout) -> *mut u8) -> *mut u8 {
    header.iter().for_each(|account| account.add(sampling::weight(layout.size())));
    let block = outer(layout).map_or(std::ptr::null_mut(), get);
    if block.is_null() {
        release(header, layout);
        return block;
    }
    // SAFETY: the block is `offset` bytes longer than the data. It is aligned to 16 at least, and `offset` is a multiple of the header's size.
    unsafe {
        let data = block.add(offset(layout));
        data.cast::<Header>().sub(1).write(header);
        data
    }
}

/// # Safety
/// `data` is a live block of this layout with a header, and is not used again.
#[inline(never)]
unsafe fn free_with_header(data: *mut u8, layout: Layout) {
    // SAFETY: `allocate_with_header` has written the header, and has found `outer` valid.
    unsafe {
        release(data.cast::<Header>().sub(1).read(), layout);
        Jemalloc.dealloc(data.sub(offset(layout)), outer(layout).unwrap_unchecked());
    }
}

/// For a block that has a header before the change, after it, or both.
///
/// # Safety
/// `data` is a live block of the layout `old`. `new` is not empty, and has the same alignment.
#[inline(never)]
unsafe fn reallocate_with_header(data: *mut u8, old: Layout, new: Layout, header: Option<Header>) -> *mut u8 {
    if header.is_some() && has_header(data, old) {
        // SAFETY: as in `free_with_header`. The old header is taken only once jemalloc has moved it, so a failure leaves the block as it was.
        return allocate(new, header, |wanted| unsafe {
            let block = Jemalloc.realloc(data.sub(offset(old)), outer(old).unwrap_unchecked(), wanted.size());
            if !block.is_null() {
                release(block.add(offset(old)).cast::<Header>().sub(1).read(), old);
            }
            block
        });
    }
    // SAFETY: `new` is not empty. Both blocks hold the bytes that are copied, and do not overlap.
    unsafe {
        let moved = allocate(new, header, |layout| Jemalloc.alloc(layout));
        if !moved.is_null() {
            moved.copy_from_nonoverlapping(data, old.size().min(new.size()));
            Metered.dealloc(data, old);
        }
        moved
    }
}

fn release(header: Header, layout: Layout) {
    header.iter().for_each(|account| account.subtract(sampling::weight(layout.size())));
}
