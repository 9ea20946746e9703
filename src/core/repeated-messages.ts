/** A longer message is not repeated in a reminder. It quotes another program's error, in which an address is a detail. */
const longMessage = 160;

const time = /\b(?:\d{4}[-/]\d\d[-/]\d\d[T ])?\d\d:\d\d:\d\d(?:\.\d+)?Z?/g;
const uuidOrMac = /[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}|\b(?:[0-9a-f]{2}:){5}[0-9a-f]{2}\b/g;
/** The alphabet of generated names is `alphanums` in k8s.io/apimachinery/pkg/util/rand. Five digits are an ephemeral port or an ID. */
const generatedId =
  /(?<=-)[bcdfghjklmnpqrstvwxz24-9]{5,10}\b|[0-9a-f]{8,}|\d{5,}|(?<=\/tmp\/)[\w.-]+|(?<=pid[:-]?)\d+/gi;
const address = /\b\d+(?:\.\d+){3}\b|\b[0-9a-f]{1,4}(?::[0-9a-f]{0,4}){2,7}/g;
const counter =
  /(?<!\b(?:code|status|HTTP|error|signal|port)[:= ]+)(?<![\w.:-])(?:\d+[hm])*\d+(?:[./]\d+)?(?:ms|[smhd%])?(?!\w|\.\d)/gi;

/**
 * Equal for messages that differ only in what changes with each attempt: times, counters and generated IDs. Numbers in names and
 * versions stay, and so do exit codes and HTTP statuses: they make another message.
 */
export function messageKey(text: string): string {
  const key = text.replace(uuidOrMac, '#').replace(time, '#').replace(generatedId, '#');
  return (isLong(text) ? key.replace(address, '#') : key)
    .replace(counter, '#')
    .replace(/#(?: #)*(?: (\w+?)s?\b)?/g, '# $1');
}

function isLong(text: string): boolean {
  return text.length > longMessage;
}

/** The messages that one wait has printed. */
export class PrintedMessages {
  readonly #keys = new Set<string>();

  has(text: string): boolean {
    return this.#keys.has(messageKey(text));
  }

  add(text: string): void {
    this.#keys.add(messageKey(text));
  }

  /** Whether a reminder should quote the message. If so, it counts as printed. */
  addToReminder(text: string): boolean {
    const isQuoted = !isLong(text) || !this.has(text);
    this.add(text);
    return isQuoted;
  }
}
