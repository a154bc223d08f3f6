package io.github.onceward.test.spring;

import org.springframework.data.repository.CrudRepository;

interface Payments extends CrudRepository<Payment, Long> {}
