package io.github.onceward.test.spring;

import static io.github.onceward.test.spring.Shop.bean;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.onceward.spring.Once;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.hibernate.SessionFactory;
import org.hibernate.stat.Statistics;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.retry.annotation.Backoff;
import org.springframework.retry.annotation.Retryable;

/** Copying and restoring the caller's entities does not break a program that works without it. */
class EntityGraphTest extends EntityCase {
  /** A method logs each warning only once, so each test of a warning has its own. */
  static class Methods {
    @Once(inTx = true)
    public void withoutRetry(Runnable body) {
      body.run();
    }

    @Once(inTx = true)
    @Retryable(backoff = @Backoff(1))
    public void changingNothing(Runnable body) {
      body.run();
    }

    @Once(inTx = true)
    @Retryable(backoff = @Backoff(1))
    public void changingLate(Runnable body) {
      body.run();
    }
  }

  @RegisterExtension final Warnings log = new Warnings();
  private final Methods methods = bean(Methods.class);

  EntityGraphTest() {
    jdbc.execute(Cart.SCHEMA);
    jdbc.update("INSERT INTO cart VALUES (?, NULL, 'card')", ref);
    jdbc.update(
        "INSERT INTO item SELECT ? || n, ?, ? || n, 0 FROM generate_series(1, 50) n",
        ref,
        ref,
        ref);
    jdbc.update("INSERT INTO product SELECT product_id FROM item WHERE cart_id = ?", ref);
  }

  private Cart cartWithItems() {
    Cart cart = entities.find(Cart.class, ref);
    assertEquals(50, cart.items.size());
    return cart;
  }

  @Override
  List<String> describeRows() {
    return jdbc.queryForList(
        """
        SELECT format('%s items=%s notes=%s', method,
          (SELECT sum(quantity) FROM item WHERE cart_id = cart.id),
          (SELECT count(*) FROM cart_notes WHERE cart_id = cart.id))
        FROM cart WHERE id = ?
        """,
        String.class, ref);
  }

  private void assertOneCharge(Consumer<Cart> controller) throws Exception {
    assertEquals(
        "200 charges=1 [card items=0 notes=0]", request(() -> controller.accept(cartWithItems())));
  }

  private String payDetached(Consumer<Cart> caller, Consumer<Cart> beforeCharge) throws Exception {
    return request(() -> {
      Cart own = cartWithItems();
      caller.accept(own);
      entities.clear();
      call(
          own,
          cart -> {
            beforeCharge.accept(cart);
            charge();
            entities.merge(cart);
          });
    });
  }

  @ParameterizedTest
  @ValueSource(ints = {0, 1})
  void aRecursiveHashCodeIsNotCalled(int failed) throws Exception {
    failures.set(failed);
    jdbc.update("INSERT INTO delivery VALUES (?, ?)", ref, ref);
    assertOneCharge(cart -> {
      if (failed == 0) {
        methods.withoutRetry(this::charge);
      } else {
        call(ref, unused -> charge());
      }
    });
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aSetThatCannotBeLoadedAgainDoesNotFailTheRetry(boolean overflowsStack) throws Exception {
    jdbc.update("INSERT INTO parcel VALUES (?, 0)", ref);
    jdbc.update(
        "INSERT INTO label SELECT ? || n, ?, ? FROM generate_series(1, 2) n", ref, ref, ref);
    String query = "FROM Parcel p JOIN FETCH p.labels WHERE p.id = ?1";
    assertOneCharge(cart -> {
      Cart.Parcel own =
          entities.createQuery(query, Cart.Parcel.class).setParameter(1, ref).getSingleResult();
      if (overflowsStack) {
        jdbc.update("INSERT INTO delivery VALUES (?, ?)", ref, ref);
      }
      own.weight = 5;
      call(
          own,
          parcel -> {
            parcel.weight++;
            charge();
          });
    });
    assertEquals(
        6, jdbc.queryForObject("SELECT weight FROM parcel WHERE id = ?", Integer.class, ref));
    String cause = overflowsStack ? "StackOverflowError" : "Exception";
    assertTrue(
        log.messages.stream().anyMatch(each -> each.matches("(?s).*stay lazy.*" + cause + ".*")),
        log.messages.toString());
  }

  @Test
  void aCallLoadsNoLazyAssociation() throws Exception {
    failures.set(0);
    Statistics statistics =
        entities.getEntityManagerFactory().unwrap(SessionFactory.class).getStatistics();
    statistics.setStatisticsEnabled(true);
    try {
      assertOneCharge(cart -> {
        statistics.clear();
        methods.withoutRetry(this::charge);
      });
      assertEquals(0, statistics.getPrepareStatementCount());
    } finally {
      statistics.setStatisticsEnabled(false);
    }
  }

  @Test
  void aReorderedListIsRestoredWithoutEquals() throws Exception {
    assertOneCharge(own -> {
      entities.clear(); // An item's equals now throws, because it cannot load the product.
      String lastId = own.items.get(49).id;
      call(
          own,
          cart -> {
            Collections.reverse(cart.items);
            charge();
          });
      assertEquals(lastId, own.items.get(0).id);
    });
  }

  @Test
  void eachElementOfALargeSetWithoutEqualsIsReadAFewTimes() throws Exception {
    int size = 500;
    jdbc.update("INSERT INTO cart_coupons SELECT ?, generate_series(1, ?)", ref, size);
    AtomicInteger reads = new AtomicInteger();
    failures.set(0);
    assertOneCharge(cart -> {
      assertEquals(size, cart.coupons.size());
      Cart.Coupon.READS.set(0);
      methods.withoutRetry(() -> {
        reads.set(Cart.Coupon.READS.get());
        charge();
      });
    });
    assertTrue(reads.get() <= 10 * size, reads + " reads");
  }

  @ParameterizedTest
  @ValueSource(booleans = {true, false})
  void aDetachedArgumentKeepsItsCommittedKey(boolean isEmbedded) throws Exception {
    failures.set(2);
    Set<String> sentKeys = new HashSet<>();
    Consumer<Cart> method =
        cart -> {
          if (cart.providerKey == null && cart.card.receipt == null) {
            String key = UUID.randomUUID().toString();
            cart.providerKey = isEmbedded ? null : key;
            cart.card.receipt = isEmbedded ? key : null;
            cart.items.get(0).quantity++;
            separately(() -> entities.merge(cart));
          }
          cart.items.get(0).quantity += 10;
          cart.card.method += "+";
          cart.notes.add("charged");
          cart.items.get(1).product = null;
          sentKeys.add(cart.providerKey + cart.card.receipt);
        };
    assertEquals(
        "200 charges=1 [card+ items=11 notes=1]", payDetached(cart -> cart.notes.size(), method));
    assertEquals(1, sentKeys.size());
  }

  @Test
  void anAssociationThatWasCommittedWithAKeyIsNotLost() throws Exception {
    Consumer<Cart> method =
        cart -> {
          if (cart.providerKey == null) {
            cart.providerKey = "key";
            cart.items.get(0).product = null;
            separately(() -> entities.merge(cart));
          }
        };
    assertEquals("200 charges=1 [card items=0 notes=0]", payDetached(cart -> {}, method));
    assertEquals(
        49,
        jdbc.queryForObject(
            "SELECT count(product_id) FROM item WHERE cart_id = ?", Integer.class, ref));
  }

  @Test
  void aValueThatTheRowAlreadyHadIsNotACommittedKey() throws Exception {
    Consumer<Cart> caller =
        cart -> {
          cart.items.get(0).quantity = 5;
          cart.card.method = null;
        };
    Consumer<Cart> method =
        cart -> {
          cart.items.get(0).quantity++;
          cart.card.method = "card";
        };
    assertEquals("200 charges=1 [card items=6 notes=0]", payDetached(caller, method));
  }

  @Test
  void aFlagThatMatchesItsRowAfterAnUnrelatedCommitIsUndone() throws Exception {
    Runnable controller =
        () -> {
          Cart own = cartWithItems();
          entities.clear();
          own.card.method = "due";
          call(
              own,
              cart -> {
                if (cart.card.method.equals("due")) {
                  cart.card.method = "card";
                  separately(() -> jdbc.update("INSERT INTO product VALUES (?)", ref));
                  charge();
                }
                entities.merge(cart);
              });
        };
    assertEquals("200 charges=1 [card items=0 notes=0]", request(controller));
  }

  @Test
  void failedTriesThatChangeNothingCauseNoWarning() throws Exception {
    failures.set(2);
    assertOneCharge(cart -> methods.changingNothing(this::charge));
    assertEquals(List.of(), log.messages);
  }

  @Test
  void aSecondFailedTryThatChangesALazyCollectionCausesTheWarning() throws Exception {
    failures.set(2);
    assertOneCharge(cart ->
        methods.changingLate(() -> {
          if (failures.get() == 1) {
            cart.notes.add("charged");
          }
          charge();
        }));
    assertTrue(log.messages.toString().contains("downstreamKey"), log.messages.toString());
  }
}
