import { type ShellScript, sh } from '../../core/shell.ts';

/** The exit code of `check_sqlite` for a damaged snapshot. Any other failure says nothing about the snapshot. */
export const damagedCode = 3;

/** Bytes at offsets that mostly increase. awk cannot read binary data, and base64 is much faster than od: a line has 57 bytes. */
const reader = `function damaged() { exit ${damagedCode} }
function byte(at,  row, column, pair) {
  row = int(at / 57); at %= 57
  while (rows <= row) { if ((getline line) <= 0) damaged(); ring[rows++ % 2048] = line }
  column = at + int(at / 3) + 1; row %= 2048
  pair = digit[substr(ring[row], column, 1)] * 64 + digit[substr(ring[row], column + 1, 1)]
  return int(pair / (at % 3 == 0 ? 16 : at % 3 == 1 ? 4 : 1)) % 256
}
function number(at, size,  value) { for (value = 0; size > 0; size--) value = value * 256 + byte(at++); return value }
function text(at, size,  result, code) {
  for (result = ""; size-- > 0 && (code = byte(at++)); ) result = result (code < 127 ? sprintf("%c", code) : "?")
  return result
}
function varint(  value, code, left) {
  for (left = 9; left-- > 0; ) { code = byte(cursor++); value = value * 128 + code % 128; if (code < 128) break }
  return value
}`;

/**
 * Reduces a page to its links: `tree PAGE… PAGE:LENGTH…` for a b-tree page with its children and overflow chains, `other NEXT` for
 * any other. The rows on page 1 link to the roots of all tables and indexes.
 */
const links = `function links(page, start, size,  head, kind, cells, table, cell, at, result, payload, usable, least, kept, column, skip) {
  head = start + (page == 1 ? 100 : 0); kind = byte(head)
  if (kind != 2 && kind != 5 && kind != 10 && kind != 13) return "other " number(start, 4)
  cells = number(head + 3, 2); table = head + (kind < 10 ? 12 : 8); usable = size - reserved
  if (table + 2 * cells > start + usable) return ""
  result = kind < 10 ? "tree " number(head + 8, 4) : "tree"
  for (cell = 0; cell < cells; cell++) {
    at = start + number(table + 2 * cell, 2)
    if (at < table + 2 * cells || at > start + usable - 4) return ""
    if (kind < 10) result = result " " number(at, 4)
    if (kind != 13) continue
    cursor = at; payload = varint(); varint()
    least = int((usable - 12) * 32 / 255) - 23; kept = payload
    if (payload > usable - 35) { kept = least + (payload - least) % (usable - 4); if (kept > usable - 35) kept = least }
    if (cursor + kept > start + usable) return ""
    if (kept < payload) result = result " " number(cursor + kept, 4) ":" int((payload - kept + usable - 5) / (usable - 4))
    if (page != 1) continue
    at = cursor; skip = varint()
    for (column = 0; column < 3; column++) skip += (varint() - 13) / 2
    column = varint()
    if (column >= 1 && column <= 4 && skip > 0 && skip < kept) result = result " " number(at + int(skip), column)
  }
  return result
}`;

/** Frames count if they have the salt of the log, and a commit follows. */
const files = `function database(start, size,  page_size, page) {
  page_size = number(start + 16, 2); if (page_size == 1) page_size = 65536
  if (text(start, 16) != "SQLite format 3" || page_size < 512 || 65536 % page_size || size < page_size) damaged()
  reserved = byte(start + 20)
  is_cut = number(start + 24, 4) == number(start + 92, 4) && number(start + 28, 4) * page_size > size
  for (page = 1; page * page_size <= size; page++) stored[page] = links(page, start + (page - 1) * page_size, page_size)
}
function log_file(start, size,  page_size, salt, at, is_commit) {
  page_size = number(start + 8, 4); salt = number(start + 16, 4)
  if (size < 32 || number(start, 3) != ${0x37_7f_06} || page_size < 512 || 65536 % page_size) return
  for (at = start + 32; at + 24 + page_size <= start + size && number(at + 8, 4) == salt; at += 24 + page_size) {
    frame_page[++frames] = number(at, 4); is_commit = number(at + 4, 4)
    frame_links[frames] = links(frame_page[frames], at + 24, page_size)
    if (is_commit) { before_last = committed; committed = frames }
  }
}
function is_intact(last,  frame, queue, queued, taken, link, seen, count, field) {
  for (frame = 1; frame <= last; frame++) stored[frame_page[frame]] = frame_links[frame]
  queue[queued = 1] = 1
  for (taken = 1; taken <= queued; taken++) {
    split(queue[taken], link, ":"); count = split(stored[link[1]], field, " ")
    if (seen[link[1]]++ || field[1] != (link[2] == "" ? "tree" : "other")) return 0
    if (link[2] == "") while (count > 1) queue[++queued] = field[count--]
    else if (link[2] > 1) queue[++queued] = field[2] ":" (link[2] - 1)
    else if (field[2] != 0) return 0
  }
  return 1
}`;

/** The checksums of the log are not computed. SQLite drops a last transaction that was half written, so the state before it counts too. */
const main = `BEGIN {
  for (code = 0; code < 64; code++) digit[substr("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/", code + 1, 1)] = code
  for (rows = offset = 0; (name = text(offset, 100)) != ""; offset += 512 + int((size + 511) / 512) * 512) {
    size = 0
    if (byte(offset + 124) == 128) size = number(offset + 128, 8)
    else for (place = 124; place < 136; place++) if ((code = byte(offset + place)) >= 48) size = size * 8 + code - 48
    if (name == "state.db" || name == "./state.db") database(offset + 512, size)
    if (name == "state.db-wal" || name == "./state.db-wal") log_file(offset + 512, size)
  }
  if (!(1 in stored) || (is_cut && !committed) || !(is_intact(before_last) || is_intact(committed))) damaged()
}`;

/**
 * Defines `check_sqlite`, which reads the tar of a snapshot from stdin. It follows the tables and indexes of the database through all
 * their pages, with the write-ahead log applied, and so finds truncated files and overwritten pages. It does not compare the contents
 * of rows. k3s has no such command, and few hosts have `sqlite3`.
 * @see https://www.sqlite.org/fileformat2.html
 */
export const checkSqliteFunction: ShellScript = sh`check_sqlite() { base64 | LC_ALL=C awk ${[reader, links, files, main].join('\n')}; }`;
