/** The status of a result that is a stored HTTP response. Other results may use the name `status` for anything. */
export function httpStatusOf({ status = "" }: Readonly<Record<string, string>>): string | undefined {
  return /^[1-5]\d\d$/.test(status) ? status : undefined;
}
