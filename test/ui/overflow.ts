import stringWidth from 'string-width';

const label = '(?:[-+~!|] +|[A-Za-z]+: )?';
const command = String.raw`\(?(?:fleet|kubectl|helm|ssh|ssh-keygen|sudo|journalctl|curl|cp|git|docker|semanage) (?:(?![.,;:] ).)*`;
const overflowsWhole = new RegExp(String.raw`^ *${label}(?:\S+|\S*\`[^\`]*\`\S*|${command})$`);

/** The lines wider than 80 columns that are more than one word, path or command. */
export function overflowingProse(text: string): readonly string[] {
  return text.split('\n').filter((line) => stringWidth(line) > 80 && !overflowsWhole.test(line));
}
