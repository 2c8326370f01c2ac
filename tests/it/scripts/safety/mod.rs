//! Guards, and slips of the hand.

mod guards;
mod protected;
mod read_only;
mod slips;
