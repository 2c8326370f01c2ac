x-app: &app
  image: "r/a:${TAG:-1}"
services:
  a:
    <<: *app
  b: {image: r/b:1}
  c:
    image: >-
      r/c:1
---
services:
  d:
    image: &d r/d:1 # für
