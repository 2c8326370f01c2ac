//! Tests that measure the console's cost by counting work instead of timing it.

mod frame_sizes;
mod long_run;
mod many_pins;
mod slow;
mod work_limits;
