import { stripVTControlCharacters } from 'node:util';

/** Text that stays on one line, with the spaces before it. */
interface Piece {
  readonly space: string;
  readonly text: string;
}

/** A span in backticks or a word. Single quotes count where a shell would take them, and not as apostrophes. */
const token = /( *)([^ `]*`[^`]*`[^ ]*|(?:[^ ']*=)?'[^']*'[^ \w]*(?= |$)|[^ ]+)/g;
/** The lookbehind keeps the time linear. */
const punctuation = /(?<![.,;:)])[.,;:)]+$/;

const words = (list: string): ReadonlySet<string> => new Set(list.split(/\s+/));

/** Programs that messages suggest. Any other program is recognized by the flag that follows it. */
const programs =
  words(`apk apt apt-get chmod chown curl dnf docker firewall-cmd git helm ip iptables journalctl kubectl
  modprobe nft npm openssl restorecon semanage sops ssh ssh-add ssh-copy-id ssh-keygen sudo systemctl timedatectl ufw zypper`);

/** `fleet` and `k3s` are also the subjects of sentences, so they begin a command only before one of these. */
const subcommands: Readonly<Record<string, ReadonlySet<string>>> = {
  fleet:
    words(`airgap backup certs check completion doc drift explain facts help history init inventory kubeconfig licenses ping
    plan play reboot recover remove repair report reset restart rollback rotate run show snapshot start status stop try up upgrade validate worker`),
  k3s: words('certificate check-config crictl ctr etcd-snapshot kubectl secrets-encrypt token'),
};

/** English words that end a command in the middle of a sentence. */
const proseWords =
  words(`a after again an and are as at because before but by can cannot could did do does first for from
  had has have here if in instead is it its may must names needs no not of on once only or prints refuses says shows so
  that the their them then there these this to until was were when where which while who will with without would you your`);

/** After these, English words are arguments: `ufw allow from … to any port`, `fleet run all -- echo on`. */
const literalAfter = words('-- iptables nft ufw');

/**
 * Splits a line where it may break: between words, but not inside a command. Half of a pasted command is another command, such as one
 * without its --context. The counts of a row stay together.
 */
export function unbreakablePieces(line: string): readonly Piece[] {
  const tokens = [...line.trimEnd().matchAll(token)].map(([, space = '', text = '']) => ({ space, text }));
  const plain = tokens.map(({ text }) => stripVTControlCharacters(text));
  const isCount = (at: number): boolean =>
    /^\d+$/.test(plain[at] ?? '') && (tokens[at]?.space.length ?? 0) > 1;
  const pieces: Piece[] = [];
  for (let start = 0; start < tokens.length; ) {
    let end = start;
    while (isCount(end)) end += 2;
    if (end === start) end = endOfCommand(tokens, plain, start);
    const [first, ...rest] = tokens.slice(start, end);
    const text = [first?.text, ...rest.map(({ space, text }) => space + text)].join('');
    pieces.push({ space: first?.space ?? '', text });
    start = end;
  }
  return pieces;
}

/** The index after the command that begins at `start`, or after that word if none does. */
function endOfCommand(tokens: readonly Piece[], plain: readonly string[], start: number): number {
  const program = (plain[start] ?? '').replace(/^\(/, '');
  const next = (plain[start + 1] ?? '').replace(punctuation, '');
  const hasFlag = /^[a-z][\w.-]*$/.test(program) && /^--?[a-z]/i.test(next) && !proseWords.has(program);
  const hasSubcommand = Object.hasOwn(subcommands, program) && subcommands[program]?.has(next) === true;
  if (!programs.has(program) && !hasSubcommand && !hasFlag) return start + 1;
  let isLiteral = false;
  let isQuoted = false;
  let end = start + 1;
  for (; end < tokens.length; end++) {
    const [last = '', word = ''] = [plain[end - 1], plain[end]];
    // `iptables is too old` is a sentence.
    isLiteral ||= literalAfter.has(plain[end - 2] ?? '') && end - 2 >= start;
    if (end > start + 1 && last.split('"').length % 2 === 0 && (isQuoted || /^(?:[^"]*=)?"/.test(last)))
      isQuoted = !isQuoted;
    if (isQuoted) continue;
    const isProse = proseWords.has(word.replace(punctuation, '')) && !isLiteral && last !== '--';
    const isNextCell = (tokens[end]?.space.length ?? 0) > 1;
    if (/[.,;:]$|^[^(]*\)$/.test(last) || isProse || isNextCell || word.startsWith('(')) break;
  }
  return end;
}
