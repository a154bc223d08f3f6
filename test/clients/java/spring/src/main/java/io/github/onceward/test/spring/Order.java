package io.github.onceward.test.spring;

record Order(String ref, int cents) {}
