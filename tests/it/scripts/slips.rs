//! Slips of the hand: command lines and pin files that must not change what was not meant.
