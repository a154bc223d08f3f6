package io.github.onceward.test.spring;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.logging.Level;
import java.util.logging.Logger;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** Collects onceward's warnings during a test. */
final class Warnings implements BeforeEachCallback, AfterEachCallback {
  private static final Logger LOGGER = Logger.getLogger("io.github.onceward");

  final List<String> messages = new CopyOnWriteArrayList<>();

  @Override
  public void beforeEach(ExtensionContext context) {
    LOGGER.setLevel(Level.WARNING);
    LOGGER.setFilter(record -> !messages.add(record.getMessage()));
  }

  @Override
  public void afterEach(ExtensionContext context) {
    LOGGER.setFilter(null);
    LOGGER.setLevel(null);
  }
}
