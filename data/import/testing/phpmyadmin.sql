-- phpMyAdmin SQL Dump
-- Written for these tests in the layout of version 5.2.

SET SQL_MODE = "NO_AUTO_VALUE_ON_ZERO";
START TRANSACTION;
SET time_zone = "+00:00";

/*!40101 SET @OLD_CHARACTER_SET_CLIENT=@@CHARACTER_SET_CLIENT */;
/*!40101 SET NAMES utf8mb4 */;

--
-- Database: `blog`
--

DELIMITER $$
CREATE DEFINER=`cpanel`@`localhost` PROCEDURE `newest` ()   BEGIN
  SELECT MAX(id) FROM post;
END$$

DELIMITER ;

CREATE TABLE `author` (
  `id` int(11) NOT NULL,
  `name` varchar(40) NOT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;

INSERT INTO `author` (`id`, `name`) VALUES
(0, 'Nobody'),
(5, 'Zoë\r\nO\'Neil');

CREATE TABLE `bylines` (
`name` varchar(40)
);

CREATE TABLE `hit` (
  `n` int(11) NOT NULL
) ENGINE=MyISAM DEFAULT CHARSET=latin1;

CREATE TABLE `post` (
  `id` int(11) NOT NULL,
  `author` int(11) NOT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;

INSERT INTO `post` (`id`, `author`) VALUES
(1, 5);

DELIMITER $$
CREATE TRIGGER `counted` AFTER INSERT ON `post` FOR EACH ROW INSERT INTO hit VALUES (NULL)
$$
DELIMITER ;

CREATE TABLE `tag` (
  `word` varchar(20) DEFAULT NULL
) ENGINE=InnoDB DEFAULT CHARSET=utf8mb4;

DROP TABLE IF EXISTS `bylines`;

CREATE ALGORITHM=UNDEFINED DEFINER=`cpanel`@`localhost` SQL SECURITY DEFINER VIEW `bylines`  AS SELECT `blog`.`author`.`name` AS `name` FROM (`blog`.`author` join `post` on(`post`.`author` = `author`.`id`)) ;

ALTER TABLE `author`
  ADD PRIMARY KEY (`id`);

ALTER TABLE `hit`
  ADD UNIQUE KEY `n` (`n`);

ALTER TABLE `post`
  ADD PRIMARY KEY (`id`) USING BTREE,
  ADD KEY `author` (`author`);

ALTER TABLE `author`
  MODIFY `id` int(11) NOT NULL AUTO_INCREMENT, AUTO_INCREMENT=9;

ALTER TABLE `hit`
  MODIFY `n` int(11) NOT NULL AUTO_INCREMENT;

ALTER TABLE `post`
  ADD CONSTRAINT `post_ibfk_1` FOREIGN KEY (`author`) REFERENCES `author` (`id`);
COMMIT;

/*!40101 SET CHARACTER_SET_CLIENT=@OLD_CHARACTER_SET_CLIENT */;
