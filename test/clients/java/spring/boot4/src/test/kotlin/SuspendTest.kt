package io.github.onceward.test.spring

import io.github.onceward.spring.Once
import io.github.onceward.spring.OncewardAutoConfiguration
import java.util.UUID
import java.util.concurrent.atomic.AtomicInteger
import kotlinx.coroutines.delay
import kotlinx.coroutines.runBlocking
import org.junit.jupiter.api.Assertions.assertEquals
import org.junit.jupiter.api.Assertions.assertTrue
import org.junit.jupiter.api.Test
import org.junit.jupiter.api.assertThrows
import org.springframework.beans.factory.BeanCreationException
import org.springframework.context.annotation.AnnotationConfigApplicationContext

class SuspendTest {
  data class Paid(val cents: Int)

  open class Charges {
    @Once(operation = "suspend", key = "#key")
    open suspend fun charge(key: String, runs: AtomicInteger): List<Paid> {
      delay(20)
      return listOf(Paid(runs.incrementAndGet()))
    }

    @Once(operation = "unit", key = "#key")
    open suspend fun send(key: String, runs: AtomicInteger) {
      delay(20)
      runs.incrementAndGet()
    }
  }

  open class InTx {
    @Once(operation = "suspend", key = "#key", inTx = true)
    open suspend fun charge(key: String) = key
  }

  private fun contextOf(bean: Class<*>) =
      AnnotationConfigApplicationContext(bean, OncewardAutoConfiguration::class.java)

  @Test
  fun aSuspendFunctionRunsOnceAndReplaysItsResult() {
    val key = UUID.randomUUID().toString()
    val runs = AtomicInteger()
    contextOf(Charges::class.java).use { context ->
      val charges = context.getBean(Charges::class.java)
      repeat(2) { assertEquals(listOf(Paid(1)), runBlocking { charges.charge(key, runs) }) }
      repeat(2) { runBlocking { charges.send(key, runs) } }
    }
    assertEquals(2, runs.get())
  }

  @Test
  fun inTxFailsTheStartup() {
    val message = assertThrows<BeanCreationException> { contextOf(InTx::class.java) }.message
    assertTrue(message.orEmpty().contains("suspend function"), message)
  }
}
