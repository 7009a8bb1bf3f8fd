-- A seed script whose result depends on the order of its statements.
select concat('seeding', '...') as info;
create database seed;
use seed;
create table team (id int auto_increment primary key, name varchar(20));
alter database character set latin1;
create table player (id int auto_increment primary key, team int, name varchar(20),
  foreign key (team) references team (id) on delete cascade);
create table log (line varchar(40));
insert into team values (0, 'red'), (0, 'blue'), (0, 'green');
set @blue = (select id from seed.team where name = 'blue');
insert into player values (null, @blue, 'before');
delimiter //
create procedure note(line text) insert into seed.log values (concat(database(), ':', line))//
create procedure if not exists note(line text) do 0//
create trigger a after insert on player for each row call note(new.name)//
create trigger b after insert on player for each row precedes a call note('first')//
create trigger c after insert on player for each row call note('dropped')//
create procedure Fill(n int) while n > 0 do insert into player values (null, n, n); set n = n - 1; end while//
delimiter ;
call fill(3);
drop procedure fill;
drop trigger c;
delete from team where name = 'red';
replace into player values (2, 3, 'replaced');
insert ignore into player values (50, 99, 'orphan');
set lc_time_names = 'de_DE', timestamp = 1600000000;
insert into team (name) values (date_format(now(), '%W %Y'));
select last_insert_id() into @last;
create view teams as select id, name from team with check option;
insert into teams values (@last + 20, 'by view');
create table scratch as select id, name from seed.team;
create trigger gone before update on scratch for each row set new.name = upper(new.name);
update scratch set name = concat(name, '!');
create table archive like team;
insert into archive select * from scratch;
drop table scratch;
create table tag (word varchar(9) not null, n int);
insert ignore into tag values ('x', 1), ('x', 2);
delete from tag where n = 1;
alter table tag add primary key (word), rename column n to uses;
create index by_uses on tag (uses);
drop index by_uses on tag;
set sql_mode = (select concat(replace(@@sql_mode, 'ONLY_FULL_GROUP_BY', ''), ',ANSI_QUOTES,NO_BACKSLASH_ESCAPES'));
create function "path"() returns text deterministic return 'C:\';
create trigger "odd name" before update on tag for each row set new.word = '\';
set time_zone = '+05:00';
create event tidy on schedule at '2037-01-01' do delete from "log";
select * from team;
