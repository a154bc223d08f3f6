package io.github.onceward.kafka;

import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AdminClientConfig;
import org.apache.kafka.clients.admin.DescribeClusterOptions;
import org.apache.kafka.clients.admin.DescribeTopicsOptions;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerConfig;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InterruptException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.errors.UnknownTopicOrPartitionException;

/**
 * Detects a topic that was deleted and created again, whose new records an old offset would skip.
 * Commits name the topic's ID in their metadata, because the broker accepts a late commit of an old
 * offset for the new topic. This is shared with framework integrations.
 */
public final class TopicIds implements AutoCloseable {
  private static final Duration TIMEOUT = Duration.ofSeconds(10);
  private static final int TIMEOUT_MS = (int) TIMEOUT.toMillis();
  private static final long CHECK_INTERVAL_MS = 2000;

  /** The broker's default offset.metadata.max.bytes. */
  private static final int METADATA_LENGTH_MAX = 4096;

  private final Map<String, Object> config;
  private final Runnable onRecreated;
  private final Set<String> watched = ConcurrentHashMap.newKeySet();
  private final Set<String> recreated = ConcurrentHashMap.newKeySet();

  /** The IDs of the topics that the consumer's offsets refer to. */
  private final Map<String, String> ids = new ConcurrentHashMap<>();

  /** Names the cluster, because mirrored offsets keep their metadata but not their topic ID. */
  private volatile String prefix;

  private boolean hasWarned;
  private Admin admin;
  private ScheduledExecutorService timer;
  private boolean isClosed;

  /**
   * Connects at the first assignment, with the connection settings of the consumer's configuration.
   *
   * @param onRecreated runs on a background thread, until {@link #forgetRecreated} is called
   */
  public TopicIds(Map<String, Object> consumerConfig, Runnable onRecreated) {
    this.onRecreated = onRecreated;
    config = new HashMap<>(consumerConfig);
    Set<String> shared = AdminClientConfig.configNames();
    ConsumerConfig.configNames().stream()
        .filter(name -> !shared.contains(name))
        .forEach(config::remove);
    config.remove(AdminClientConfig.CLIENT_ID_CONFIG);
  }

  /** Watches the partitions' topics, and rewinds those whose commit is of a deleted topic. */
  public void assigned(Consumer<?, ?> consumer, Collection<TopicPartition> partitions) {
    partitions.forEach(partition -> watch(partition.topic()));
    if (!ids.keySet().containsAll(watched)) {
      check();
    }
    if (prefix == null || partitions.isEmpty()) {
      return;
    }
    try {
      consumer
          .committed(Set.copyOf(partitions), TIMEOUT)
          .forEach((partition, commit) -> {
            String id = ids.get(partition.topic());
            String metadata = commit == null ? "" : commit.metadata();
            if (id != null && metadata.startsWith(prefix) && !metadata.contains(id)) {
              warn("the offset of " + partition + " is of a deleted topic, and is discarded");
              consumer.seekToBeginning(List.of(partition));
            }
          });
    } catch (TimeoutException e) {
      warn("cannot check whether the committed offsets are of a deleted topic: " + e.getMessage());
    }
  }

  /** Starts to check a topic's ID in the background. */
  public void watch(String topic) {
    if (watched.add(topic)) {
      startTimer();
    }
  }

  /** The metadata for a commit in one of these topics; empty unless all their IDs are known. */
  public String metadataOf(Collection<String> topics) {
    List<String> known = topics.stream().distinct().map(ids::get).toList();
    String metadata =
        known.isEmpty() || known.contains(null) ? "" : prefix + String.join(" ", known);
    return prefix == null || metadata.length() > METADATA_LENGTH_MAX ? "" : metadata;
  }

  /**
   * Returns the re-created topics. Call it once no offset of their predecessors can be committed.
   */
  public Set<String> forgetRecreated() {
    synchronized (recreated) {
      Set<String> topics = Set.copyOf(recreated);
      ids.keySet().removeAll(topics);
      recreated.clear();
      return topics;
    }
  }

  private synchronized void startTimer() {
    if (timer != null || isClosed) {
      return;
    }
    timer =
        Executors.newSingleThreadScheduledExecutor(task -> {
          Thread thread = new Thread(task, "onceward-kafka-topics");
          thread.setDaemon(true);
          return thread;
        });
    Runnable task =
        () -> {
          check();
          try {
            if (!recreated.isEmpty()) {
              onRecreated.run();
            }
          } catch (RuntimeException e) {
            Delivery.LOGGER.log(
                System.Logger.Level.ERROR, "cannot restart the consumer of a re-created topic", e);
          }
        };
    timer.scheduleWithFixedDelay(task, CHECK_INTERVAL_MS, CHECK_INTERVAL_MS, TimeUnit.MILLISECONDS);
  }

  /** Null once closed. */
  private synchronized Admin admin() {
    if (admin == null && !isClosed) {
      admin = Admin.create(config);
    }
    return isClosed ? null : admin;
  }

  private void check() {
    try {
      Admin client = admin();
      if (client == null) {
        return;
      }
      if (prefix == null) {
        var cluster = client.describeCluster(new DescribeClusterOptions().timeoutMs(TIMEOUT_MS));
        prefix = "onceward " + cluster.clusterId().get() + " ";
      }
      var options = new DescribeTopicsOptions().timeoutMs(TIMEOUT_MS);
      for (var topic :
          client.describeTopics(new HashSet<>(watched), options).topicNameValues().entrySet()) {
        try {
          found(topic.getKey(), String.valueOf(topic.getValue().get().topicId()));
        } catch (ExecutionException e) {
          if (!(e.getCause() instanceof UnknownTopicOrPartitionException)) {
            warnOnce(e);
          }
        }
      }
    } catch (ExecutionException | KafkaException e) {
      warnOnce(e);
    } catch (InterruptedException e) {
      throw new InterruptException(e);
    }
  }

  private void found(String topic, String id) {
    synchronized (recreated) {
      String known = ids.putIfAbsent(topic, id);
      if (known != null && !known.equals(id) && recreated.add(topic)) {
        warn("the topic " + topic + " was re-created, and is read from its beginning");
      }
    }
  }

  private synchronized void warnOnce(Exception error) {
    if (!hasWarned && !isClosed) {
      hasWarned = true;
      warn("cannot read topic IDs, so a re-created topic may go unnoticed: " + error.getMessage());
    }
  }

  private static void warn(String message) {
    Delivery.LOGGER.log(System.Logger.Level.WARNING, message);
  }

  @Override
  public void close() {
    synchronized (this) {
      isClosed = true;
    }
    if (timer != null) {
      timer.shutdown();
    }
    if (admin != null) {
      admin.close(Duration.ZERO);
    }
  }
}
