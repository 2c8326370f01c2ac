//! The screen bindings that take precedence over a user's `[global]` binding of the same key.
//!
//! Existing keymaps rely on that precedence, so this list must never change. Any other built-in screen binding yields
//! to the user's `[global]` binding, which means that a new default key cannot break a keymap.

use super::KeyContext;
use super::key::KeySequence;

pub(super) fn is_original(context: KeyContext, keys: &KeySequence) -> bool {
    let all = match context {
        KeyContext::Fleet => {
            "R,l,enter,I,p,h,B,W,o,/,c,f,esc,q,n,N,D,z a,t,|,>,<,=,A,d,space,*,y,Y,L,i,+,-,#,g h,g l,z o,z c,ctrl-s"
        }
        KeyContext::Service => "R,l,enter,I,p,h,B,W,o,D,n,N,=,A,d,y,Y,L,i,+,-,#,g h,g l",
        KeyContext::Node => "enter,l,o,R,h,D,n,N,i,g h,g l",
        KeyContext::Pins => "e,enter,P,r,n,N,D,h,l,B,R,=,A,y,Y,L,i,g h,g l,g i,u",
        KeyContext::Plan => {
            "a,w,!,s,shift-down,shift-up,},{,+,-,#,e,c,S,t,y,W,|,D,n,N,Y,space,enter,L,i,h,l,B,R,g h,g l"
        }
        KeyContext::Change => "C,R,K,x,l,D,|,n,N,h,y,Y,g h,g l",
        KeyContext::History => "enter,R,B,/,esc,D,y,i,ctrl-s",
        KeyContext::Candidates => "enter,i,D,y,L,h,g h",
        KeyContext::Logs => "/,W,n,N,&,[,],space,s,w,esc,y,ctrl-s",
        KeyContext::Image => "f,y,L",
        KeyContext::Messages => "esc,enter,D,y,m",
        KeyContext::Help => "esc,?",
        KeyContext::Ask => "enter,C,R,K",
        _ => return context.takes_text(),
    };
    all.split(',').any(|text| text.parse::<KeySequence>().is_ok_and(|sequence| sequence == *keys))
}
