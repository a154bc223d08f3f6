package io.github.onceward.test.spring;

record Receipt(long id) {}
