# Users cannot update a bundled library, so its fixes reach them only through a release.
version: 2
updates:
  - package-ecosystem: npm
    directories: [/, /examples/agent]
    schedule:
      interval: monthly
    groups:
      npm:
        patterns: ["*"]
  - package-ecosystem: gomod
    directories: ["/**/*"]
    schedule:
      interval: monthly
    groups:
      go:
        patterns: ["*"]
  - package-ecosystem: maven
    directories: ["/**/*"]
    schedule:
      interval: monthly
    groups:
      maven:
        patterns: ["*"]
  - package-ecosystem: pip
    directories: ["/**/*"]
    schedule:
      interval: monthly
    groups:
      pip:
        patterns: ["*"]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ["*"]
