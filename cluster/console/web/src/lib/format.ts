// Figures for people, in the forms that the commands print.
import { view } from './view';

/** A number as the API has it: absent for 0, and a string if it has 64 bits or is not finite. */
export type Numeric = number | string | undefined;

export function num(n: Numeric): number {
	return Number(n ?? 0);
}

/** Stands for a figure that is unknown or does not apply. */
export const none = '–';

/** Formats a number with three digits and a unit: 0.25, 12.3k, 4.56M. */
export function amount(value: Numeric): string {
	let n = Number(num(value).toPrecision(3));
	if (!isFinite(n)) return none;
	let unit = 0;
	for (; Math.abs(n) >= 1000 && unit < 6; unit++) n /= 1000;
	return `${Number(Math.abs(n) < 1 ? n.toFixed(2) : n.toPrecision(3))}${' kMGTPE'.charAt(unit).trim()}`;
}

export function rate(perSecond: Numeric): string {
	return `${amount(perSecond)}/s`;
}

/** Formats a whole number with all its digits: 1,735. */
export function exact(n: Numeric): string {
	return (typeof n === 'string' ? BigInt(n) : Math.round(n ?? 0)).toLocaleString('en-US');
}

/** Formats a number with its noun: 1 task, 2 tasks. */
export function count(n: Numeric, noun: string, plural = `${noun}s`): string {
	return `${exact(n)} ${num(n) === 1 ? noun : plural}`;
}

export function percent(share: Numeric): string {
	return `${Math.round(100 * num(share))}%`;
}

/** Formats a size: 812 B, 3.0 MiB, 24 GiB. */
export function bytes(value: Numeric): string {
	let n = Math.max(0, num(value));
	let unit = 0;
	for (; n >= 1024 && unit < 6; unit++) n /= 1024;
	return unit === 0 ? `${Math.round(n)} B` : `${n.toFixed(n < 9.95 ? 1 : 0)} ${'KMGTPE'.charAt(unit - 1)}iB`;
}

const units = [
	['y', 365 * 86400],
	['d', 86400],
	['h', 3600],
	['m', 60],
	['s', 1],
] as const;

/** Formats seconds with at most two units: 12ms, 1.5s, 3m 20s. A negative duration is shown as 0. */
export function duration(seconds: Numeric): string {
	const s = Math.max(0, num(seconds));
	if (s === 0) return '0s';
	if (s < 0.001) return `${Math.round(s * 1e6)}µs`;
	if (s < 0.9995) return `${Number((s * 1000).toFixed(s < 0.01 ? 1 : 0))}ms`;
	if (s < 10) return `${Number(s.toFixed(1))}s`;

	let rest = Math.round(s);
	const first = units.findIndex(([, size]) => rest >= size);
	return units
		.slice(first, first + 2)
		.flatMap(([name, size]) => {
			const n = Math.floor(rest / size);
			rest %= size;
			return n > 0 ? [`${n}${name}`] : [];
		})
		.join(' ');
}

/** Formats an age that is shown anew each second, so that it does not flicker. */
export function age(seconds: Numeric): string {
	return num(seconds) < 1 ? '<1s' : duration(Math.round(num(seconds)));
}

export function nanos(n: Numeric): string {
	return duration(num(n) / 1e9);
}

/** A time as the API has it, or in seconds since 1970. */
export type Time = string | number | undefined;

/** Returns a time in seconds since 1970, or NaN if there is none. */
export function unix(time: Time): number {
	return typeof time === 'number' ? time : Date.parse(time ?? '') / 1000;
}

/** Returns a time as the API and the URL have it. */
export function iso(seconds: number): string {
	return new Date(seconds * 1000).toISOString();
}

export function inUTC(): boolean {
	return view.get('zone') === 'utc';
}

/** Returns a part of "2026-01-02 15:04:05.000" in the time zone of the view. */
function written(time: Time, from: number, to: number): string {
	const seconds = unix(time);
	if (isNaN(seconds)) return none;
	const offset = inUTC() ? 0 : new Date(seconds * 1000).getTimezoneOffset() * 60;
	return iso(seconds - offset)
		.replace('T', ' ')
		.slice(from, to);
}

export const date = (time: Time) => written(time, 0, 10);
export const dateTime = (time: Time) => written(time, 0, 19);
export const clock = (time: Time) => written(time, 11, 19);
export const preciseClock = (time: Time) => written(time, 11, 23);

/** Formats a time, with its date unless that is today. */
export function moment(time: Time): string {
	return date(time) === date(Date.now() / 1000) ? clock(time) : dateTime(time);
}

/** Turns a message or a name into the beginning of a sentence. */
export function capital(text = ''): string {
	return text.replace(/^[a-z]+(?=[ :,]|$)/, (word) => word.charAt(0).toUpperCase() + word.slice(1));
}

/** Cuts a text to a number of letters. */
export function shorten(text: string, letters: number): string {
	const all = [...text];
	return all.length > letters ? `${all.slice(0, letters - 1).join('')}…` : text;
}

/** Names a subtask as the commands do. */
export function subtaskName(vertex: string | undefined, index: Numeric): string {
	return `${vertex}[${num(index)}]`;
}
