//! Tests of the console on made-up states: keys in, effects and screens out.

#[cfg(test)]
mod actions;
#[cfg(test)]
mod change_screens;
#[cfg(test)]
mod clusters;
#[cfg(test)]
mod completion;
#[cfg(test)]
mod completion_states;
#[cfg(test)]
mod details;
#[cfg(test)]
mod drawing;
#[cfg(test)]
mod event_cost;
#[cfg(test)]
mod failed_task;
#[cfg(test)]
mod filtering;
#[cfg(test)]
mod fixture;
#[cfg(test)]
mod flat_list;
#[cfg(test)]
mod footer;
#[cfg(test)]
mod image;
#[cfg(test)]
mod image_picker;
#[cfg(test)]
mod in_view;
#[cfg(test)]
mod key_cost;
mod keys;
#[cfg(test)]
mod last_lines;
#[cfg(test)]
mod limits;
#[cfg(test)]
mod logging_in;
#[cfg(test)]
mod logs;
#[cfg(test)]
mod marks;
#[cfg(test)]
mod marks_of_clusters;
#[cfg(test)]
mod marks_of_groups;
#[cfg(test)]
mod mouse;
#[cfg(test)]
mod moved_cursor;
#[cfg(test)]
mod named_keys;
#[cfg(test)]
mod nodes;
#[cfg(test)]
mod palette;
#[cfg(test)]
mod placement;
mod plan_options;
#[cfg(test)]
mod protected_changes;
#[cfg(test)]
mod reading_time;
#[cfg(test)]
mod running_change;
#[cfg(test)]
mod scaling;
#[cfg(test)]
mod scenario;
#[cfg(test)]
mod screen_states;
#[cfg(test)]
mod screens;
#[cfg(test)]
mod screenshots;
#[cfg(test)]
mod stuck_question;
#[cfg(test)]
mod svg;
#[cfg(test)]
mod tour;
