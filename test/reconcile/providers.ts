/** How providers and a bank export a ledger. The columns and status words are theirs, and the data is generated. */

/** One request that reached the provider. `pending` has no outcome yet at the time of the export. */
export interface Try {
  readonly id: number;
  readonly reference: string;
  readonly outcome: "charged" | "declined" | "pending";
  readonly refund?: "full" | "partial" | undefined;
}

export interface Provider {
  readonly header: readonly string[];
  /** A column beside the key column that another sales channel may fill. */
  readonly otherColumn: string;
  /** @param pick chooses one of several words */
  readonly rowsOf: (one: Try, pick: <Word>(words: readonly Word[]) => Word) => string[][];
  /** For each other language: its words by the English ones. */
  readonly languages?: readonly Readonly<Record<string, string>>[];
}

const [DAY, TIME] = ["2026-11-30", "14:02:11"];

const stripe: Provider = {
  otherColumn: "Description",
  header: [
    ..."id,Created date (UTC),Amount,Amount Refunded,Currency".split(","),
    ..."Captured,Description,Status,Seller Message,payment_id (metadata)".split(","),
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
        "Tea, two boxes",
        status,
        message,
        reference,
      ],
    ];
  },
};

const paypal: Provider = {
  otherColumn: "Name",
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
  otherColumn: "Merchant Account",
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
  otherColumn: "Subscription ID",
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

/** A row with these cells, and empty ones in the other columns. */
const rowOf = (header: readonly string[], cells: Readonly<Record<string, string>>): string[] =>
  header.map((column) => cells[column] ?? "");

const square: Provider = {
  otherColumn: "Description",
  header: [
    ..."Date,Time,Time Zone,Gross Sales,Tax,Total Collected,Source,Fees,Transaction ID,Card Brand".split(","),
    ..."Description,Event Type,Location,Refund Reason,Transaction Status,Order Reference ID".split(","),
  ],
  rowsOf: ({ id, reference, outcome, refund }) => {
    const row = (type: string, amount: string) =>
      rowOf(square.header, {
        Date: DAY,
        Time: TIME,
        "Time Zone": "Eastern Time (US & Canada)",
        "Gross Sales": amount,
        "Total Collected": amount,
        "Transaction ID": `kQ7vT2m${id}xZ9pL4`,
        "Event Type": type,
        "Transaction Status": outcome === "pending" ? "Pending" : "Complete",
        "Order Reference ID": reference,
      });
    return outcome === "declined" ? [] : [row("Payment", "$19.99"), ...(refund ? [row("Refund", "-$5.00")] : [])];
  },
};

const mollie: Provider = {
  otherColumn: "Consumer name",
  header: [
    ..."Date,Payment method,Currency,Amount,Status,ID,Description,Consumer name,Consumer bank account".split(","),
    ..."Consumer BIC,Settlement currency,Settlement amount,Settlement reference,Amount refunded".split(","),
  ],
  rowsOf: ({ id, reference, outcome, refund }, pick) => {
    const statuses = {
      charged: refund ? ["refunded"] : ["paid", "paidout"],
      declined: ["failed", "expired", "canceled"],
      pending: ["open", "pending"],
    };
    return [
      rowOf(mollie.header, {
        Date: `${DAY} ${TIME}`,
        "Payment method": "ideal",
        Currency: "EUR",
        Amount: "19.99",
        Status: pick(statuses[outcome]),
        ID: `tr_7Uh${id}Sn1z`,
        Description: pick([`Payment for ${reference}`, `${reference} - Tea`, `Tea (${reference}).`, reference]),
      }),
    ];
  },
  languages: [{ Date: "Datum", Amount: "Bedrag", Description: "Omschrijving", "Consumer name": "Naam consument" }],
};

const razorpay: Provider = {
  otherColumn: "description",
  header: [
    ..."id,amount,currency,status,order_id,invoice_id,international,method,amount_refunded".split(","),
    ..."refund_status,captured,description,email,notes,fee,tax,error_code,created_at".split(","),
  ],
  rowsOf: ({ id, reference, outcome, refund }, pick) => {
    const statuses = {
      charged: [refund === "full" ? "refunded" : "captured"],
      declined: ["failed"],
      pending: ["created", "authorized"],
    };
    return [
      rowOf(razorpay.header, {
        id: `pay_Nq4${id}Rb8Tz`,
        amount: "100",
        currency: "INR",
        status: pick(statuses[outcome]),
        method: "upi",
        refund_status: refund ?? "",
        captured: `${outcome === "charged"}`,
        notes: JSON.stringify(
          reference === "" ? [] : pick([{ order: reference }, { channel: "web", receipt: reference }]),
        ),
        fee: "2",
        created_at: `30/11/2026 ${TIME}`,
      }),
    ];
  },
};

const bank: Provider = {
  otherColumn: "Kundenreferenz (End-to-End)",
  header: [
    ..."Auftragskonto,Buchungstag,Valutadatum,Buchungstext,Verwendungszweck,Mandatsreferenz".split(","),
    ..."Kundenreferenz (End-to-End),Beguenstigter/Zahlungspflichtiger,Betrag,Waehrung,Info".split(","),
  ],
  rowsOf: ({ reference, outcome, refund }, pick) => {
    const row = (type: string, amount: string) =>
      rowOf(bank.header, {
        Auftragskonto: "DE00123456780000000000",
        Buchungstag: "30.11.26",
        Buchungstext: type,
        Verwendungszweck: pick([`Auszahlung ${reference} vom 30.11.2026`, `SVWZ+${reference}`]),
        "Kundenreferenz (End-to-End)": "NOTPROVIDED",
        Betrag: amount,
        Waehrung: "EUR",
        Info: outcome === "pending" ? "Umsatz vorgemerkt" : "Umsatz gebucht",
      });
    const returned = refund ? [row("GUTSCHR. UEBERWEISUNG", "5,00")] : [];
    return outcome === "declined" ? [] : [row("ONLINE-UEBERWEISUNG", "-19,99"), ...returned];
  },
};

/** By the name that starts their comment in docs/reference/exports.md. */
export const PROVIDERS: Readonly<Record<string, Provider>> = {
  Stripe: stripe,
  PayPal: paypal,
  Adyen: adyen,
  Braintree: braintree,
  Square: square,
  Mollie: mollie,
  Razorpay: razorpay,
  "Bank statement": bank,
};
