name: Something is wrong
description: It does not do what the documents say
body:
  - type: textarea
    id: what
    attributes:
      label: What did you do, what did you expect, and what came instead?
    validations:
      required: true
  - type: textarea
    id: status
    attributes:
      label: What does `npx holdfast status` print?
      description: On Kubernetes `npx holdfast --target kubernetes status`. It has no passwords in it.
      render: text
  - type: textarea
    id: machine
    attributes:
      label: Commit, system, and `node --version`
  - type: markdown
    attributes:
      value: A write that was lost or done twice? Please keep the data directory, and the history in `drill-reports/` if there is one.
