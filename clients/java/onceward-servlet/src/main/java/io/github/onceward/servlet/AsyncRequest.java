package io.github.onceward.servlet;

import jakarta.servlet.AsyncContext;
import jakarta.servlet.AsyncEvent;
import jakarta.servlet.AsyncListener;
import jakarta.servlet.ServletException;
import jakarta.servlet.ServletRequest;
import jakarta.servlet.ServletResponse;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletRequestWrapper;
import java.util.concurrent.CompletableFuture;

/** Observes the asynchronous processing of a guarded request, if the servlet starts it. */
final class AsyncRequest extends HttpServletRequestWrapper implements AsyncListener {
  /** Completes on the container's thread, while the request and the response are still valid. */
  final CompletableFuture<Void> completed = new CompletableFuture<>();

  private final RecordedResponse response;
  private volatile boolean hasStarted;
  private volatile boolean isInterrupted;

  AsyncRequest(HttpServletRequest request, RecordedResponse response) {
    super(request);
    this.response = response;
  }

  boolean hasStarted() {
    return hasStarted;
  }

  /** Whether a timeout or a broken connection ended the request, perhaps before its work. */
  boolean isInterrupted() {
    return isInterrupted;
  }

  @Override
  public AsyncContext startAsync() {
    return startAsync(this, response);
  }

  @Override
  public AsyncContext startAsync(ServletRequest request, ServletResponse wrapped) {
    AsyncContext context = super.startAsync(request, wrapped);
    if (!hasStarted) {
      hasStarted = true;
      response.writeThrough();
      context.addListener(this);
    }
    return context;
  }

  @Override
  public void onStartAsync(AsyncEvent event) {
    event.getAsyncContext().addListener(this);
  }

  @Override
  public void onTimeout(AsyncEvent event) {
    isInterrupted = true;
  }

  @Override
  public void onError(AsyncEvent event) {
    // A ServletException comes from the servlet itself, whose work has then ended.
    if (!(event.getThrowable() instanceof ServletException)) {
      isInterrupted = true;
    }
  }

  @Override
  public void onComplete(AsyncEvent event) {
    completed.complete(null);
  }
}
