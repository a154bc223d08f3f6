package shop;

import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.springframework.stereotype.Component;
import shop.Orders.Order;

/** The steps of an order, which the request and the sweep share. */
@Component
class Steps {
  private static final Logger LOG = LoggerFactory.getLogger(Steps.class);

  private final Orders orders;
  private final Effects effects;

  Steps(Orders orders, Effects effects) {
    this.orders = orders;
    this.effects = effects;
  }

  /**
   * Takes the order's next step. The row changes only after {@code once} has returned, so any
   * failure leaves it due.
   */
  void advance(Order order) {
    try {
      if (order.status().equals("pending")) {
        String payment = effects.charge(order);
        if (payment.equals(Effects.DECLINED)) {
          orders.decline(order);
        } else {
          orders.confirm(order, payment);
        }
      } else if (order.status().equals("paid")) {
        effects.sendReceipt(order);
        orders.finish(order);
      }
    } catch (Exception error) {
      LOG.warn("order {} is left for the sweep: {}", order.id(), error.toString());
    }
  }
}
