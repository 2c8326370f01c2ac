//! Tests of the console on made-up states. The tests press keys, and check the resulting effects and screens.

#[cfg(test)]
mod changes;
#[cfg(test)]
mod controls;
#[cfg(test)]
mod cost;
#[cfg(test)]
mod diagnosis;
#[cfg(test)]
mod drawing;
#[cfg(test)]
mod fixture;
#[cfg(test)]
mod fleet;
#[cfg(test)]
mod pictures;
#[cfg(test)]
mod scenario;
#[cfg(test)]
mod screen_states;
