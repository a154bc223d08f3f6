package io.github.onceward.spring;

import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.List;
import org.aopalliance.intercept.MethodInterceptor;
import org.springframework.aop.Advisor;
import org.springframework.aop.framework.Advised;
import org.springframework.aop.support.StaticMethodMatcherPointcutAdvisor;
import org.springframework.beans.factory.config.SmartInstantiationAwareBeanPostProcessor;

/** Intercepts each try that a retry advice makes inside {@code @Once(inTx = true)}. */
final class TryAdvisor extends StaticMethodMatcherPointcutAdvisor {
  private static final long serialVersionUID = 1;

  private final OnceAdvisor once;
  private final boolean isForTransactional;

  private TryAdvisor(OnceAdvisor once, boolean isForTransactional) {
    this.once = once;
    this.isForTransactional = isForTransactional;
    setAdvice((MethodInterceptor) OnceTransaction::runTry);
  }

  @Override
  public boolean matches(Method method, Class<?> type) {
    OnceTransaction transaction = once.transactionOf(method, type);
    return transaction != null && transaction.isTransactional == isForTransactional;
  }

  /**
   * Puts the advisor directly around {@code @Transactional}, or around the method if it has none.
   * No order expresses that, because Spring Retry's order is next to the transaction's.
   */
  static final class Installer implements SmartInstantiationAwareBeanPostProcessor {
    @Override
    public Object getEarlyBeanReference(Object bean, String name) {
      return postProcessAfterInitialization(bean, name);
    }

    @Override
    public Object postProcessAfterInitialization(Object bean, String name) {
      if (bean instanceof Advised proxy && !proxy.isFrozen()) {
        List<Advisor> chain = Arrays.asList(proxy.getAdvisors());
        for (int index = 0; index < chain.size(); index++) {
          if (chain.get(index) instanceof OnceAdvisor once
              && once.hasTransactions(proxy.getTargetClass())
              && chain.stream().noneMatch(TryAdvisor.class::isInstance)) {
            proxy.addAdvisor(new TryAdvisor(once, false));
            proxy.addAdvisor(OnceTransaction.indexIn(chain, index), new TryAdvisor(once, true));
          }
        }
      }
      return bean;
    }
  }
}
