package io.github.onceward.grpc;

import io.github.onceward.Onceward;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;

/**
 * Runs the handler of the given methods once per key, and replays its response to retries. Other
 * calls pass through. Authenticate and limit rates before it, because {@code UNAUTHENTICATED},
 * {@code ABORTED} and {@code RESOURCE_EXHAUSTED} leave the outcome unknown unless {@link
 * GuardedMethod#retryOn()} lists them.
 */
public final class OnceInterceptor implements ServerInterceptor {
  private final Onceward client;
  private final Function<Metadata, String> scope;
  private final Map<String, GuardedMethod<?>> methods;

  private OnceInterceptor(Builder builder) {
    client = builder.client;
    scope = builder.scope;
    methods = Map.copyOf(builder.methods);
  }

  /**
   * Returns a builder for an interceptor.
   *
   * @param scope returns the owner of the key, such as the id of the user or tenant, so that
   *     clients cannot read each other's responses. It can use the call's headers or {@link
   *     io.grpc.Context#current}
   */
  public static Builder builder(Onceward client, Function<Metadata, String> scope) {
    return new Builder(client, scope);
  }

  @Override
  @SuppressWarnings("unchecked")
  public <Q, A> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
    GuardedMethod<Q> method =
        (GuardedMethod<Q>) methods.get(call.getMethodDescriptor().getFullMethodName());
    if (method == null) {
      return next.startCall(call, headers);
    }
    call.request(2); // One request message, plus the end of the stream.
    return new GuardedCall<>(
        client, method, scope, new GuardedCall.Incoming<>(call, headers, next));
  }

  /** Selects and configures the guarded methods. */
  public static final class Builder {
    private final Onceward client;
    private final Function<Metadata, String> scope;
    private final Map<String, GuardedMethod<?>> methods = new HashMap<>();

    private Builder(Onceward client, Function<Metadata, String> scope) {
      this.client = Objects.requireNonNull(client);
      this.scope = Objects.requireNonNull(scope);
    }

    /** Guards a unary method, using the idempotency key that the function extracts. */
    public <Q> Builder method(MethodDescriptor<Q, ?> method, Function<Q, String> key) {
      return method(method, new GuardedMethod<>(key));
    }

    /** Guards a unary method with further options, such as a fingerprint. */
    public <Q> Builder method(MethodDescriptor<Q, ?> method, GuardedMethod<Q> guarded) {
      if (method.getType() != MethodDescriptor.MethodType.UNARY) {
        throw new IllegalArgumentException(
            method.getFullMethodName() + " is streaming: only unary methods are supported");
      }
      methods.put(method.getFullMethodName(), guarded);
      return this;
    }

    public OnceInterceptor build() {
      return new OnceInterceptor(this);
    }
  }
}
