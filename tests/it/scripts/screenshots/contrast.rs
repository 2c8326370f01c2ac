//! Tests that all text in the documentation's screenshots has enough contrast. The test reads the SVG files, as a
//! browser would.

use super::folder;

/// WCAG asks for a contrast ratio of 4.5, but no fixed colour reaches that on both black and white. The default theme
/// has two fixed colours.
const LEAST_ON_LIGHT: f64 = 3.0;
const LEAST_ON_DARK: f64 = 4.5;

fn attribute<'a>(element: &'a str, name: &str) -> &'a str {
    element.split_once(&format!(" {name}=\"")).and_then(|(_, rest)| rest.split('"').next()).unwrap_or_default()
}

/// Returns the relative luminance of an element's fill. SVG draws an element without a valid fill in black.
fn luminance(element: &str) -> f64 {
    let rgb = attribute(element, "fill").strip_prefix('#').and_then(|hex| u32::from_str_radix(hex, 16).ok());
    let [_, red, green, blue] = rgb.unwrap_or(0).to_be_bytes().map(|byte| {
        let value = f64::from(byte) / 255.0;
        if value <= 0.04045 { value / 12.92 } else { ((value + 0.055) / 1.055).powf(2.4) }
    });
    0.2126 * red + 0.7152 * green + 0.0722 * blue
}

/// True if the rectangular `path` is the background of the first character of `text`.
fn is_below(path: &str, text: &str) -> bool {
    let sides: Vec<u32> = attribute(path, "d").split(|c: char| !c.is_ascii_digit()).flat_map(str::parse).collect();
    let [x, y] = ["x", "y"].map(|name| attribute(text, name).parse::<u32>().unwrap());
    (sides[0]..sides[0] + sides[2]).contains(&x) && (sides[1]..sides[1] + sides[3]).contains(&y)
}

fn illegible_texts(picture: &str) -> Vec<String> {
    let (mut page, mut path, mut found) = ("", None, Vec::new());
    for element in picture.lines() {
        match element.split([' ', '>']).next() {
            Some("<rect") => page = element,
            Some("<g") => path = None,
            Some("<path") => path = Some(element),
            Some("<text") => {
                let (text, below) =
                    (luminance(element), luminance(path.filter(|path| is_below(path, element)).unwrap_or(page)));
                let contrast = (text.max(below) + 0.05) / (text.min(below) + 0.05);
                let least = if below > text { LEAST_ON_LIGHT } else { LEAST_ON_DARK };
                if contrast < least || element.contains(" opacity=") {
                    found.push(format!("{contrast:.1}: {element}"));
                }
            }
            _ => {}
        }
    }
    found
}

#[test]
fn every_text_of_every_picture_has_enough_contrast() {
    let files = std::fs::read_dir(folder()).unwrap().map(|file| file.unwrap().path());
    let pictures: Vec<_> = files.filter(|path| path.extension().is_some_and(|ending| ending == "svg")).collect();
    assert!(pictures.len() > 10, "{pictures:?}");
    for path in pictures {
        let picture = std::fs::read_to_string(&path).unwrap();
        assert!(picture.contains("\n<text "), "{}", path.display());
        assert_eq!(illegible_texts(&picture), Vec::<String>::new(), "{}", path.display());
    }
}

#[test]
fn a_text_without_a_colour_or_in_that_of_its_background_is_found() {
    let (page, white) = (r##"<rect fill="#16181d"/>"##, r##"<path fill="#ffffff" d="M8 8h80v17h-80z"/>"##);
    let text = |fill: &str| format!(r#"<text x="8" y="21" fill="{fill}">a</text>"#);
    for (below, fill, found) in [("", "", 1), ("", "#dddddd", 0), (white, "#dddddd", 1), (white, "#000000", 0)] {
        assert_eq!(illegible_texts(&[page, below, &text(fill)].join("\n")).len(), found, "{below} {fill}");
    }
}
