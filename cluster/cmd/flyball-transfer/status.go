package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"text/tabwriter"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/flyball-stream/flyball/cluster"
)

// commands returns the commands besides up and down.
func commands() []cluster.Command {
	topics, status, forget := &makeTopics{}, &showStatus{}, &forgetEnd{}
	return []cluster.Command{
		{Name: "up", Usage: "send the files of a directory", Run: misplaced},
		{Name: "down", Usage: "receive files in a directory or a bucket", Run: misplaced},
		{Name: "topics", Usage: "make the topics", Flags: topics, Run: topics.run},
		{Name: "status", Usage: "show senders and receivers", Flags: status, Run: status.run},
		{
			Name: "forget", Args: "PLACE", Usage: "remove a sender or a receiver from status",
			Flags: forget, Run: forget.run,
		},
	}
}

// misplaced is called if flags stand before up or down. Otherwise main runs the flow.
func misplaced(context.Context, io.Writer, []string) error {
	return errors.New("up and down must be the first word, before all flags")
}

// showStatus is the command status.
type showStatus struct {
	Topics
	CSV     string `help:"write a list of all files to this path, - for standard output"`
	JSON    bool   `help:"print senders, receivers, the missing and pending files and the conflicts as JSON"`
	Missing bool   `help:"list the files that receivers lack"`
	Check   bool   `help:"end with exit code 1 unless all receivers have all files that were sent"`
}

func (c *showStatus) run(ctx context.Context, out io.Writer, _ []string) error {
	if c.CSV != "" && (c.JSON || c.Missing) {
		return errors.New("-csv lists all files; use it without -json and -missing")
	}
	s, entries, err := c.survey(ctx)
	if err != nil {
		return err
	}

	now := time.Now()
	s.findSilent(now)
	switch {
	case c.CSV != "":
		err = writeList(c.CSV, out, entries)
	case c.JSON:
		err = json.NewEncoder(out).Encode(s)
	case c.Missing:
		err = s.printMissing(out)
	default:
		err = s.print(out, now)
	}
	if err != nil || !c.Check {
		return err
	}
	return s.check()
}

// survey compares the reports of the ends, and returns them, too.
func (c *showStatus) survey(ctx context.Context) (*survey, []entry, error) {
	entries, err := readEntries(ctx, c.status())
	if err != nil {
		return nil, nil, err
	}
	s := newSurvey(entries)
	if !slices.ContainsFunc(s.Ends, func(end *summary) bool { return end.scope.OpenMSI }) {
		return s, entries, nil
	}

	// A receiver commits a position after its reports, so the reports must be read after the positions.
	unread, err := countUnread(ctx, c.files(), s.Ends)
	if err == nil {
		entries, err = readEntries(ctx, c.status())
	}
	if err != nil {
		return nil, nil, err
	}
	s = newSurvey(entries)
	s.setUnread(unread)
	return s, entries, nil
}

// check returns the reason why the survey is not complete, or nil.
func (s *survey) check() error {
	behind := slices.IndexFunc(s.Ends, func(end *summary) bool { return end.Unread > 0 })
	silent := slices.IndexFunc(s.Ends, func(end *summary) bool { return end.isSilentReceiver() && end.lacksFiles() })
	switch {
	case s.Complete:
		return nil
	case !s.hasBothEnds():
		return errors.New("the topic needs a sender and a receiver that have reported; start up and down")
	case silent >= 0:
		return errors.New("files have not arrived; " + s.Ends[silent].describeSilence())
	case slices.ContainsFunc(s.Missing, func(m missing) bool { return m.Sender != "" }):
		return fmt.Errorf("files that have not arrived: %d; status -missing lists them. If they do not come, "+
			"up -resend sends them again", len(s.Missing))
	case s.countPending() > 0:
		return fmt.Errorf("files that are incomplete or held: %d; status names them, with remedies", s.countPending())
	case behind >= 0:
		return errors.New(s.Ends[behind].describeUnread())
	case len(s.Conflicts) > 0:
		return fmt.Errorf("files that those of other senders have replaced: %d; %s", len(s.Conflicts), conflictRemedy)
	}
	return errors.New("a sender or a receiver does not report its files, because they are encrypted or it is of " +
		"an earlier release; use the exit codes of up -once and down -once")
}

// isSilentReceiver leaves out senders, which users stop before they run status -check.
func (end *summary) isSilentReceiver() bool { return end.Program == "down" && end.IsSilent }

func (end *summary) lacksFiles() bool {
	return end.Unread > 0 || end.Pending > 0 || end.UnderWay != nil && *end.UnderWay > 0
}

func (end *summary) describeSilence() string {
	return fmt.Sprintf("the receiver %q has stopped reporting, so it gets no files; start it, or see its log, or "+
		"remove it with the command forget", end.Place)
}

func (end *summary) describeUnread() string {
	return fmt.Sprintf("records that %q has not processed: %d; if they stay, start that receiver, or see its log",
		end.Place, end.Unread)
}

const conflictRemedy = "give each sender a -prefix and send the files with -again, or forget a sender that is gone"

// maxConflicts is the number of conflicts that the table names.
const maxConflicts = 10

// print prints a table of the ends, the pending files and the conflicts.
func (s *survey) print(out io.Writer, now time.Time) error {
	if len(s.Ends) == 0 {
		_, err := fmt.Fprintln(out, "no files have been sent or received; start flyball-transfer up and down")
		return err
	}
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "\tPLACE\tLAST REPORT\tFILES\tSIZE\tUNDER WAY")
	for _, end := range s.Ends {
		underWay := "-"
		if end.UnderWay != nil {
			underWay = fmt.Sprint(*end.UnderWay)
		}
		fmt.Fprintf(table, "%s\t%q\t%s\t%d\t%s\t%s\n", end.Program, end.Place,
			humanize.RelTime(end.LastReport, now, "ago", "ahead"), end.Files,
			humanize.IBytes(uint64(end.Bytes)), underWay)
	}

	for _, end := range s.Ends {
		if end.isSilentReceiver() {
			fmt.Fprintf(table, "\n%s\n", end.describeSilence())
		}
		if end.Unread > 0 {
			fmt.Fprintf(table, "\n%s\n", end.describeUnread())
		}
	}
	if n := s.countPending(); n > 0 {
		fmt.Fprintf(table, "\n%s\n", describe(s.Pending, n))
	}
	if len(s.Conflicts) > 0 {
		fmt.Fprintf(table, "\nfiles that those of other senders have replaced: %d\n", len(s.Conflicts))
	}
	for _, c := range s.Conflicts[:min(len(s.Conflicts), maxConflicts)] {
		fmt.Fprintf(table, "  %q of %q, by that of %q\n", c.Path, c.Sender, c.ReplacedBy)
	}
	return table.Flush()
}

// printMissing prints a line for each file that a receiver lacks.
func (s *survey) printMissing(out io.Writer) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "PATH\tSIZE\tSENDER\tRECEIVER")
	for _, m := range s.Missing {
		size, sender := "?", "?"
		if m.Size >= 0 {
			size = humanize.IBytes(uint64(m.Size))
		}
		if m.Sender != "" {
			sender = strconv.Quote(m.Sender)
		}
		fmt.Fprintf(table, "%q\t%s\t%s\t%q\n", m.Path, size, sender, m.Receiver)
	}
	for _, end := range s.Ends {
		if end.Program == "down" && (end.UnderWay == nil || end.Unread > 0) {
			fmt.Fprintf(table, "?\t?\t?\t%q\n", end.Place)
		}
	}
	return table.Flush()
}

// forgetEnd is the command forget.
type forgetEnd struct{ Topics }

// run marks the ends at a place as retired. An end that reports again is back.
func (c *forgetEnd) run(ctx context.Context, out io.Writer, args []string) error {
	entries, err := readEntries(ctx, c.status())
	if err != nil {
		return err
	}
	var marks []entry
	for _, end := range summarize(entries) {
		if len(args) == 1 && end.Place == args[0] {
			mark := entry{Program: end.Program, Place: end.Place, scope: scope{Retired: true}}
			marks = append(marks, mark)
			if mark.Backlog = end.backlog; mark.Backlog != nil { // release 0.5.0 reads the scope of a backlog, too
				marks = append(marks, mark)
			}
		}
	}
	if len(marks) == 0 {
		return fmt.Errorf("no sender or receiver is at %q; pass one place as the command status shows it", args)
	}
	if err := writeEntries(ctx, c.status(), marks); err != nil {
		return err
	}
	_, err = fmt.Fprintf(out, "status leaves out %q until it runs again\n", args[0])
	return err
}
