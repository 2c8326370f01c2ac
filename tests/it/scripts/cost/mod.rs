//! What the console costs, counted.

mod frame_sizes;
mod long_run;
mod many_pins;
mod slow;
mod work_limits;
