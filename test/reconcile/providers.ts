/** How four providers export a ledger. The columns and status words are theirs, and the data is generated. */

/** One request that reached the provider. `pending` has no outcome yet at the time of the export. */
export interface Try {
  readonly id: number;
  readonly reference: string;
  readonly outcome: "charged" | "declined" | "pending";
  readonly refund?: "full" | "partial" | undefined;
}

export interface Provider {
  readonly header: readonly string[];
  /** @param pick chooses one of several words */
  readonly rowsOf: (one: Try, pick: <Word>(words: readonly Word[]) => Word) => string[][];
  /** For each other language: its words by the English ones. */
  readonly languages?: readonly Readonly<Record<string, string>>[];
}

const [DAY, TIME] = ["2026-11-30", "14:02:11"];

const stripe: Provider = {
  header: [
    ..."id,Created date (UTC),Amount,Amount Refunded,Currency".split(","),
    ..."Captured,Description,Status,Seller Message,order_id (metadata)".split(","),
  ],
  rowsOf: ({ id, reference, outcome, refund }, pick) => {
    const paid = { none: "Paid", full: "Refunded", partial: "Partially Refunded" }[refund ?? "none"];
    const status = { charged: paid, declined: pick(["Failed", "Canceled"]), pending: pick(["Pending", "Incomplete"]) }[
      outcome
    ];
    const message = outcome === "declined" ? "The bank declined the payment." : "Payment complete.";
    const refunded = refund ? "5.00" : "0.00";
    return [
      [
        `ch_3Q${id}`,
        `${DAY} ${TIME}`,
        "19.99",
        refunded,
        "eur",
        `${outcome === "charged"}`,
        "Tea, 2 boxes",
        status,
        message,
        reference,
      ],
    ];
  },
};

const paypal: Provider = {
  header: [
    ..."Date,Time,TimeZone,Name,Type".split(","),
    ..."Status,Currency,Gross,Transaction ID,Invoice Number,Balance Impact".split(","),
  ],
  rowsOf: ({ id, reference, outcome, refund }, pick) => {
    const row = (type: string, status: string, gross = "19.99") => [
      ...["11/30/2026", TIME, "CET", `Customer ${id}`, type, status, "EUR", gross, `8XY${id}${type.length}`, reference],
      status === "Completed" ? "Credit" : "Memo",
    ];
    const payment = (status: string) => row("Express Checkout Payment", status);
    if (outcome === "declined") return [payment("Denied")];
    if (outcome === "pending") {
      return pick([
        [payment("Pending")],
        [row("General Authorization", "Pending"), row("Void of Authorization", "Completed")],
      ]);
    }
    if (refund === undefined) return [payment("Completed"), ...pick([[], [row("Payment Hold", "Pending", "-19.99")]])];
    const after = refund === "full" ? "Refunded" : "Partially Refunded";
    return [payment(pick(["Completed", after])), row("Payment Refund", pick(["Completed", "Denied"]), "-5.00")];
  },
  languages: [
    {
      ...{
        Date: "Datum",
        Time: "Uhrzeit",
        Type: "Typ",
        Currency: "Währung",
        Gross: "Brutto",
        "Invoice Number": "Rechnungsnummer",
      },
      ...{ Completed: "Abgeschlossen", Denied: "Abgelehnt", Pending: "Ausstehend", Refunded: "Zurückgezahlt" },
      ...{ "Express Checkout Payment": "PayPal Express-Zahlung", "Payment Refund": "Rückzahlung" },
    },
    {
      ...{ Time: "Heure", Name: "Nom", Status: "État", Currency: "Devise", "Invoice Number": "Numéro de facture" },
      ...{ Completed: "Terminé", Denied: "Refusé", Pending: "En attente", Refunded: "Remboursé" },
      ...{ "Express Checkout Payment": "Paiement Express Checkout", "Payment Refund": "Remboursement de paiement" },
    },
  ],
};

const adyen: Provider = {
  header: [
    ..."Company Account,Merchant Account,Psp Reference,Merchant Reference,Payment Method".split(","),
    ..."Booking Date,TimeZone,Main Currency,Main Amount,Record Type".split(","),
  ],
  rowsOf: ({ id, reference, outcome, refund }, pick) => {
    const charged = ["Authorised", "SentForSettle", "Settled"].slice(0, refund ? 3 : pick([1, 2, 3]));
    const types = {
      charged: [...charged, ...(refund ? ["SentForRefund", pick(["Refunded", "RefundFailed"])] : [])],
      declined: [pick(["Refused", "Error"])],
      pending: [],
    }[outcome];
    const row = (type: string) => [
      "Shop",
      "ShopEU",
      `PSP${id}`,
      reference,
      "visa",
      `${DAY} ${TIME}`,
      "CET",
      "EUR",
      "19.99",
      type,
    ];
    return ["Received", ...types].map(row);
  },
};

const braintree: Provider = {
  header: [
    ..."Transaction ID,Subscription ID,Transaction Type,Transaction Status,Escrow Status".split(","),
    ..."Created Datetime,Currency ISO Code,Amount Authorized,Order ID,Card Type".split(","),
  ],
  rowsOf: ({ id, reference, outcome, refund }, pick) => {
    const row = (type: string, status: string) => [
      `${type}${id}`,
      "",
      type,
      status,
      "",
      `11/30/2026 ${TIME}`,
      "EUR",
      "19.99",
      reference,
      "Visa",
    ];
    if (refund !== undefined) return [row("sale", "settled"), row("credit", pick(["settled", "processor_declined"]))];
    const statuses = {
      charged: ["submitted_for_settlement", "settling", "settled"],
      declined: ["processor_declined", "gateway_rejected", "failed"],
      pending: ["authorizing", "authorized", "settlement_pending"],
    };
    return [row("sale", pick(statuses[outcome]))];
  },
};

/** By the name that starts their comment in docs/reconcile.md. */
export const PROVIDERS: Readonly<Record<string, Provider>> = {
  Stripe: stripe,
  PayPal: paypal,
  Adyen: adyen,
  Braintree: braintree,
};
