/** A value for `maintenance_window`: two hours that begin some hours before or after the current time. */
export function windowIn(inHours: number): string {
  const from = new Date(Date.now() + inHours * 3_600_000);
  const until = new Date(from.getTime() + 2 * 3_600_000);
  const days = ['Sun', 'Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat'];
  const said = (at: Date): string => `${days[at.getUTCDay()]} ${at.toISOString().slice(11, 16)}`;
  return `${said(from)}-${said(until)} UTC`;
}
