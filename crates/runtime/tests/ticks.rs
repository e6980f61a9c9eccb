//! Alignment lasts as long as the process, so this test shares its binary with no other.

use std::time::Duration;

use tokio::time::{Instant, advance};
use wheelhouse_runtime::ticks;

#[tokio::test(start_paused = true)]
async fn aligned_ticks_and_deadlines_fall_on_multiples_since_the_first_alignment() {
    let (origin, millis) = (Instant::now(), Duration::from_millis);
    ticks::align();
    advance(millis(1010)).await;
    ticks::align();

    let deadlines = [1011, 1051, 1099, 1101].map(|deadline| ticks::round_up(origin + millis(deadline), millis(50)) - origin);
    assert_eq!(deadlines, [1050, 1100, 1100, 1150].map(millis));

    ticks::tick(millis(200)).await;
    assert_eq!(origin.elapsed(), millis(1200));
}
