//! Services that are down or stuck, and the causes that `status` and `why` give.
